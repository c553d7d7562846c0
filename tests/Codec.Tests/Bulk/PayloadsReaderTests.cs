using OpSync.Codec.Bulk;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Bulk;

public class PayloadsReaderTests
{
    private static readonly SampleChain Chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
    private static readonly SampleBlock[] Blocks = [Chain.Genesis, .. Chain.Blocks(8)];
    private static readonly byte[] Signature = [.. Enumerable.Range(1, PayloadItem.SignatureSize).Select(i => (byte)i)];
    private static readonly PayloadsRequest Request = new(2, 5, 1 << 20);

    [Fact]
    public void Blocks_are_read_in_order_with_their_signatures()
    {
        PayloadsReader reader = new(Answer(2, 4, BulkEnd.Complete), Request);
        for (ulong number = 2; number <= 5; number++)
        {
            Assert.True(reader.TryRead(out PayloadRead item));
            Assert.Equal(number, item.Number);
            Assert.Equal(Blocks[number].ToWire(), item.Wire.ToArray());
            Assert.Equal(number % 2 == 0 ? Signature : [], item.Signature.ToArray());
        }

        Assert.False(reader.TryRead(out _));
        Assert.Equal((BulkFault.None, BulkEnd.Complete, 4), (reader.Fault, reader.End, reader.Count));
    }

    [Fact]
    public void Rate_limited_partial_response_yields_its_blocks_end_reason_and_retry_delay()
    {
        (BulkFault fault, int count, BulkEnd end, TimeSpan retryAfter) = Read(
            Answer(2, 2, BulkEnd.RateLimited, TimeSpan.FromSeconds(3)));
        Assert.Equal((BulkFault.None, 2, BulkEnd.RateLimited, TimeSpan.FromSeconds(3)), (fault, count, end, retryAfter));
    }

    [Fact]
    public void Every_truncation_is_reported_and_keeps_the_preceding_complete_blocks()
    {
        byte[] answer = Answer(2, 4, BulkEnd.Complete);
        int before = 0;
        for (int length = 0; length < answer.Length; length++)
        {
            (BulkFault fault, int count, _, _) = Read(answer.AsSpan(0, length));
            Assert.Equal(BulkFault.Truncated, fault);
            Assert.InRange(count, before, before + 1);
            before = count;
        }

        Assert.Equal(4, before);
    }

    [Fact]
    public void Responses_that_violate_the_protocol_are_malformed()
    {
        Assert.Equal(BulkFault.WrongNumber, Read(Answer(3, 2, BulkEnd.Complete)).Fault);
        Assert.Equal(BulkFault.TooMany, Read(Answer(2, 5, BulkEnd.Complete)).Fault);
        Assert.Equal(BulkFault.Senseless, Read(Answer(2, 0, BulkEnd.NotFound)).Fault);
        Assert.Equal(BulkFault.TrailingBytes, Read([.. Answer(2, 4, BulkEnd.Complete), 9]).Fault);
        Assert.Equal(BulkFault.BadCode, Read([77]).Fault);
        byte[] huge = Answer(2, 1, BulkEnd.Complete);
        huge[4] = 0x7f;
        Assert.Equal(BulkFault.TooLarge, Read(huge).Fault);
    }

    [Fact]
    public void Rate_limit_error_response_yields_its_code_and_retry_delay_but_no_blocks()
    {
        PayloadsReader reader = new(BulkResponse.CreateError(BulkCode.RateLimited, TimeSpan.FromSeconds(1)), Request);
        Assert.False(reader.TryRead(out _));
        Assert.Equal(
            (BulkFault.None, BulkCode.RateLimited, TimeSpan.FromSeconds(1)), (reader.Fault, reader.Code, reader.RetryAfter));
    }

    [Fact]
    public void Request_round_trips_and_invalid_requests_are_rejected()
    {
        byte[] bytes = new byte[PayloadsRequest.Size];
        Request.Write(bytes);
        Assert.True(PayloadsRequest.TryRead(bytes, out PayloadsRequest read));
        Assert.Equal(Request, read);
        Assert.False(PayloadsRequest.TryRead(bytes.AsSpan(1), out _));
        foreach (PayloadsRequest senseless in
            new PayloadsRequest[] { new(5, 4, 1), new(0, PayloadsRequest.CountMax, 1), new(0, ulong.MaxValue, 1), new(1, 2, -1) })
        {
            senseless.Write(bytes);
            Assert.False(PayloadsRequest.TryRead(bytes, out _));
        }
    }

    [Fact]
    public void Status_round_trips_and_corruption_returns_a_fault()
    {
        StatusReply status = new([new AvailableSpan(3, 9), new AvailableSpan(20, ulong.MaxValue)], 20.5, 40, 16);
        byte[] bytes = status.Write();
        Assert.Equal(BulkFault.None, StatusReply.Read(bytes, out BulkCode code, out StatusReply? read));
        Assert.Equal(BulkCode.Success, code);
        Assert.Equal(status.Available, read!.Available);
        Assert.Equal(status with { Available = read.Available }, read);

        for (int length = 0; length < bytes.Length; length++)
            Assert.Equal(BulkFault.Truncated, StatusReply.Read(bytes.AsSpan(0, length), out _, out _));
        Assert.Equal(BulkFault.TrailingBytes, StatusReply.Read([.. bytes, 0], out _, out _));
        Assert.Equal(
            BulkFault.Senseless, StatusReply.Read((status with { Available = [new AvailableSpan(9, 3)] }).Write(), out _, out _));
        Assert.Equal(BulkFault.Senseless, StatusReply.Read(
            (status with { Available = [new AvailableSpan(3, 9), new AvailableSpan(9, 12)] }).Write(), out _, out _));
        bytes[17] = 200;
        Assert.Equal(BulkFault.TooMany, StatusReply.Read(bytes, out _, out _));
    }

    private static (BulkFault Fault, int Count, BulkEnd End, TimeSpan RetryAfter) Read(ReadOnlySpan<byte> answer)
    {
        PayloadsReader reader = new(answer, Request);
        while (reader.TryRead(out PayloadRead item)) Assert.False(item.Wire.IsEmpty);
        return (reader.Fault, reader.Count, reader.End, reader.RetryAfter);
    }

    private static byte[] Answer(ulong first, int count, BulkEnd end, TimeSpan retryAfter = default)
    {
        List<byte> answer = [(byte)BulkCode.Success];
        byte[] head = new byte[PayloadItem.HeadSize + PayloadItem.SignatureSize];
        for (ulong number = first; number < first + (ulong)count; number++)
        {
            byte[] wire = Blocks[number].ToWire();
            int length = PayloadItem.WriteHead(head, number, number % 2 == 0 ? Signature : [], wire.Length);
            answer.AddRange([.. head.AsSpan(0, length), .. wire]);
        }

        answer.AddRange(head.AsSpan(0, PayloadItem.WriteEnd(head, end, retryAfter)));
        return [.. answer];
    }
}
