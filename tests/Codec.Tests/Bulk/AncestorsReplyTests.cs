using OpSync.Codec.Bulk;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Bulk;

public class AncestorsReplyTests
{
    private const int Top = 12;
    private static readonly SampleChain Chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
    private static readonly SampleBlock[] Blocks = [Chain.Genesis, .. Chain.Blocks(20)];
    private static readonly AncestorsRequest Request = new(Blocks[Top].Facts.Hash, 3, 1 << 20);

    [Fact]
    public void Blocks_link_to_the_requested_hash()
    {
        Assert.Equal(BulkFault.None, Read(Answer(Top, Top - 1, Top - 2), out AncestorsReply? reply));
        Assert.Equal([12UL, 11, 10], reply!.Blocks.Select(static b => b.Info.Number));
        Assert.Equal(Blocks[Top].ToWire(), reply.Blocks[0].Wire);
    }

    [Theory]
    [InlineData(BulkFault.WrongHash, Top - 1)]
    [InlineData(BulkFault.WrongHash, Top, Top - 2)]
    [InlineData(BulkFault.WrongHash, Top, Top)]
    [InlineData(BulkFault.TooMany, Top, Top - 1, Top - 2, Top - 3)]
    [InlineData(BulkFault.Senseless)]
    public void Response_that_does_not_link_to_the_requested_hash_is_rejected(BulkFault fault, params int[] numbers)
    {
        Assert.Equal(fault, Read(Answer(numbers), out AncestorsReply? reply));
        Assert.Null(reply);
    }

    [Fact]
    public void Every_truncation_is_reported_as_truncated()
    {
        byte[] answer = Answer(Top, Top - 1);
        for (int length = 0; length < answer.Length; length++) Assert.Equal(BulkFault.Truncated, Read(answer[..length], out _));
    }

    [Fact]
    public void Mutated_response_is_rejected_or_yields_the_same_blocks()
    {
        byte[] answer = Answer(Top, Top - 1);
        Random random = Seeds.Create(0xa9ce);
        for (int round = 0; round < 1_000; round++)
        {
            byte[] changed = [.. answer];
            for (int i = random.Next(1, 4); i > 0; i--) changed[random.Next(changed.Length)] = (byte)random.Next(256);
            if (Read(changed, out AncestorsReply? reply) != BulkFault.None) continue;
            Assert.All(reply!.Blocks, static (block, i) => Assert.Equal(Blocks[Top - i].Facts.Id, block.Info.Id));
        }
    }

    [Fact]
    public void Request_round_trips_and_an_excessive_count_is_rejected()
    {
        byte[] bytes = new byte[AncestorsRequest.Size];
        Request.Write(bytes);
        Assert.True(AncestorsRequest.TryRead(bytes, out AncestorsRequest read));
        Assert.Equal(Request, read);
        Assert.False(AncestorsRequest.TryRead(bytes.AsSpan(1), out _));
        (Request with { Count = AncestorsRequest.CountMax + 1 }).Write(bytes);
        Assert.False(AncestorsRequest.TryRead(bytes, out _));
    }

    private static BulkFault Read(byte[] answer, out AncestorsReply? reply) =>
        AncestorsReply.Read(answer, Request, Chain.Spec, out reply);

    private static byte[] Answer(params int[] numbers)
    {
        List<byte> answer = [(byte)BulkCode.Success];
        byte[] head = new byte[PayloadItem.HeadSize + PayloadItem.SignatureSize];
        foreach (int number in numbers)
        {
            byte[] wire = Blocks[number].ToWire();
            byte[] signature = number % 2 == 0 ? [] : new byte[PayloadItem.SignatureSize];
            answer.AddRange(head[..PayloadItem.WriteHead(head, (ulong)number, signature, wire.Length)]);
            answer.AddRange(wire);
        }

        return [.. answer, .. head[..PayloadItem.WriteEnd(head, BulkEnd.Complete, default)]];
    }
}
