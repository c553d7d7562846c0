using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

public class BodyMatcherTests
{
    [Fact]
    public async Task Every_block_of_the_recorded_chain_is_reassembled()
    {
        (PayloadVersion Version, byte[] Ssz)[] payloads = [.. DevnetFile.Payloads()];
        (ReadOnlyMemory<byte>[] headers, ReadOnlyMemory<byte>[] bodies) = await ReadAllAsync();
        BodyMatcher matcher = new(headers);
        for (int i = 0; i < payloads.Length; i++)
        {
            Assert.True(matcher.TryTake(bodies[i].Span, out int index, out JoinedBlock block));
            Assert.Equal(i, index);
            Assert.Equal(payloads[i].Version, block.Version);
            Assert.Equal(payloads[i].Ssz, block.ToSsz());
            Assert.Equal(block.Hash, ComputeHash(block));
        }
    }

    [Fact]
    public async Task Bodies_omitted_by_a_peer_do_not_shift_the_others()
    {
        (ReadOnlyMemory<byte>[] headers, ReadOnlyMemory<byte>[] bodies) = await ReadAllAsync();
        BodyMatcher matcher = new(headers);
        foreach (int i in new[] { 3, 4, 100, 459 })
        {
            Assert.True(matcher.TryTake(bodies[i].Span, out int index, out _));
            Assert.Equal(i, index);
        }

        Assert.False(matcher.TryTake(bodies[7].Span, out _, out _));   // its header was already skipped
    }

    [Fact]
    public async Task Body_is_unrequested_only_if_it_parses_and_matches_no_requested_header()
    {
        (ReadOnlyMemory<byte>[] headers, ReadOnlyMemory<byte>[] bodies) = await ReadAllAsync();
        BodyMatcher matcher = new(headers[100..110]);
        Assert.True(matcher.IsUnrequested(bodies[7].Span));
        Assert.True(matcher.TryTake(bodies[109].Span, out _, out _));
        Assert.False(matcher.IsUnrequested(bodies[100].Span));   // out of order
        Assert.False(matcher.IsUnrequested([0xC1, 0x80]));       // not a recognized body format
    }

    [Fact]
    public async Task Pruned_body_without_transactions_is_missing_and_proves_no_misbehavior()
    {
        (ReadOnlyMemory<byte>[] headers, _) = await ReadAllAsync();
        BodyMatcher matcher = new(headers[100..110]);
        byte[][] bodies = [[0xC2, 0xC0, 0xC0], [0xC3, 0xC0, 0xC0, 0xC0]];   // before and after Canyon
        foreach (byte[] body in bodies)
        {
            Assert.False(matcher.TryJoin(0, body, out _));
            Assert.False(matcher.TryTake(body, out _, out _));
            Assert.False(matcher.IsUnrequested(body));
        }
    }

    [Fact]
    public void Real_blocks_of_every_layout_round_trip()
    {
        string folder = RepositoryRoot.Combine("tests", "Vectors", "real-blocks");
        int count = 0;
        foreach (string file in Directory.GetFiles(Path.Combine(folder, "ssz")))
        {
            string[] name = Path.GetFileName(file).Split('.');
            PayloadVersion version = (PayloadVersion)(name[1][1] - '0');
            byte[] ssz = Convert.FromHexString(File.ReadAllText(file).Trim().Replace("0x", "", StringComparison.Ordinal));
            using JsonDocument block = JsonDocument.Parse(File.ReadAllText(Path.Combine(folder, "blocks", name[0] + ".json")));
            Assert.True(Hex.TryDecode(block.RootElement.GetProperty("headerRlp").GetString(), out byte[]? header));

            Assert.Equal(
            PayloadFault.None, ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload));
            byte[] body = new byte[BodyRlp.SizeOf(payload)];
            Assert.Equal(body.Length, BodyRlp.Write(payload, body));
            Assert.True(new BodyMatcher([header]).TryTake(body, out _, out JoinedBlock joined));
            Assert.Equal(version, joined.Version);
            Assert.Equal(ssz, joined.ToSsz());
            count++;
        }

        Assert.True(count > 20);
    }

    [Fact]
    public void Truncated_header_is_rejected_and_a_mutated_one_is_rejected_or_round_trips()
    {
        string[] files = Directory.GetFiles(RepositoryRoot.Combine("tests", "Vectors", "real-blocks", "blocks"));
        Random random = Seeds.Create(31);
        foreach (string file in files)
        {
            using JsonDocument block = JsonDocument.Parse(File.ReadAllText(file));
            Assert.True(Hex.TryDecode(block.RootElement.GetProperty("headerRlp").GetString(), out byte[]? header));
            for (int length = 0; length < header.Length; length++)
                Assert.False(HeaderRlp.TryRead(header.AsSpan(0, length), out _));

            // Every accepted header re-encodes to the same bytes.
            byte[] again = new byte[BlockHeaderView.SizeMax];
            for (int i = 0; i < Rounds.Of(200, 20_000); i++)
            {
                byte[] changed = [.. header];
                changed[random.Next(changed.Length)] = (byte)random.Next(256);
                if (HeaderRlp.TryRead(changed, out BlockHeaderView view)) Assert.Equal(changed, again[..view.Write(again)]);
            }
        }
    }

    [Theory]
    [InlineData("c3c0c0c0", true)]
    [InlineData("c2c0c0", true)]
    [InlineData("c1c0", false)]
    [InlineData("c4c0c0c0c0", false)]
    [InlineData("c4c0c1c0c0", false)]   // an ommer
    [InlineData("c4c0c0c1c0", false)]   // a withdrawal
    [InlineData("c4c180c0c0", false)]   // an empty transaction
    [InlineData("c4c102c0c0", true)]
    [InlineData("83c0c0c0", false)]
    [InlineData("c3c0c0c000", false)]
    [InlineData("", false)]
    public void Body_with_ommers_withdrawals_an_empty_transaction_or_a_wrong_structure_is_rejected(string hex, bool isRead) =>
        Assert.Equal(isRead, BodyRlp.TryRead(Convert.FromHexString(hex), []));

    [Fact]
    public async Task Mutated_body_is_accepted_only_if_the_joined_block_has_the_correct_hash()
    {
        (ReadOnlyMemory<byte>[] headers, ReadOnlyMemory<byte>[] bodies) = await ReadAllAsync();
        byte[] body = bodies[400].ToArray();
        Random random = Seeds.Create(32);
        for (int i = 0; i < Rounds.Of(2_000, 200_000); i++)
        {
            byte[] changed = [.. body];
            for (int j = random.Next(1, 4); j > 0; j--) changed[random.Next(changed.Length)] = (byte)random.Next(256);
            if (random.Next(3) == 0) changed = changed[..random.Next(changed.Length)];
            BodyMatcher matcher = new([headers[400]]);
            if (matcher.TryTake(changed, out _, out JoinedBlock block)) Assert.Equal(block.Hash, ComputeHash(block));
        }
    }

    /// <summary>Computes the block hash from the full payload.</summary>
    private static Hash32 ComputeHash(JoinedBlock block)
    {
        byte[] ssz = block.ToSsz();
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(ssz, block.Version, out ExecutionPayloadView payload));
        return payload.ComputeBlockHash();
    }

    private static async Task<(ReadOnlyMemory<byte>[] Headers, ReadOnlyMemory<byte>[] Bodies)> ReadAllAsync()
    {
        using EthResponseBuilder headers = new(DevnetBlocks.Last), bodies = new(DevnetBlocks.Last);
        await DevnetFile.Blocks.ReadHeadersAsync(new HeadersQuery(1, null, DevnetBlocks.Last), headers, default);
        Hash32[] hashes = [.. DevnetBlocks.Ids.Skip(1).Select(static id => id.Hash)];
        await DevnetFile.Blocks.ReadBodiesAsync(hashes, bodies, default);
        return (Split(headers), Split(bodies));
    }

    private static ReadOnlyMemory<byte>[] Split(EthResponseBuilder answer)
    {
        byte[] message = answer.Finish(0).ToArray();
        new RlpReader(message).TryReadList(out RlpReader outer);
        outer.TryReadUInt64(out _);
        outer.TryReadList(out RlpReader list);
        List<ReadOnlyMemory<byte>> items = [];
        while (!list.IsEnd)
        {
            int start = message.Length - list.Rest.Length;
            Assert.True(list.TryReadList(out _));
            items.Add(message.AsMemory(start..(message.Length - list.Rest.Length)));
        }

        return [.. items];
    }
}
