using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Snappy;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

public class RealBlockTests
{
    /// <summary>Set to 1 to test the largest blocks exhaustively.</summary>
    private const string LongVariable = "OPSYNC_LONG";

    // Below this size, sampling saves little time.
    private const int LargeFrom = 50_000;
    private const int LargeStep = 13;

    private static readonly bool IsLong = Environment.GetEnvironmentVariable(LongVariable) == "1";

    public static TheoryData<string> Blocks => RealBlock.Names;

    [Fact]
    public void All_twenty_two_test_blocks_are_present() => Assert.Equal(22, Blocks.Count);

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Block_round_trips_to_the_same_bytes_and_has_the_expected_hash(string name)
    {
        RealBlock block = RealBlock.Load(name);
        JsonElement vectors = block.Json.GetProperty("vectors");
        Assert.Equal(vectors.GetProperty("sszLength").GetInt32(), block.Ssz.Length);
        Assert.Equal(RealBlock.Text(vectors, "sszKeccak256"), Keccak256.Hash(block.Ssz).ToString());
        Assert.Equal(block.Ssz, block.Payload.ToSsz(block.Version));

        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(block.Ssz, block.Version, out ExecutionPayloadView view));
        Assert.Equal(block.Ssz, ExecutionPayload.From(view).ToSsz(block.Version));
        Assert.Equal(block.Number, view.BlockNumber);
        Assert.Equal(block.Json.GetProperty("txCount").GetInt32(), view.Transactions.Count);
        Assert.Equal(block.Hash, view.BlockHash);
        foreach (KeccakBackend backend in Enum.GetValues<KeccakBackend>().Where(KeccakBackends.IsSupported))
        {
            Assert.Equal(block.Hash, view.ComputeBlockHash(backend));
            Assert.Equal(
                RealBlock.HashOf(block.Json.GetProperty("header"), "transactionsRoot"), view.Transactions.ComputeRoot(backend));
        }

        Assert.Equal(block.Hash, block.Payload.ComputeBlockHash(block.Version));
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void First_chunk_of_a_response_gives_the_header_and_the_transaction_count(string name)
    {
        RealBlock block = RealBlock.Load(name);
        byte[] response = PayloadResponse.Encode(block.Ssz, block.Version);
        byte[] buffer = new byte[SnappyFraming.ChunkContentMax];
        Hash32 root = RealBlock.HashOf(block.Json.GetProperty("header"), "transactionsRoot");

        bool isRead = PayloadResponse.TryUnpackStart(
            response, block.Version, buffer, out ExecutionPayloadView start, out int count);

        // A genesis block has no offset of a first transaction.
        Assert.Equal(block.Json.GetProperty("txCount").GetInt32(), count);
        Assert.Equal(count > 0, isRead);
        if (isRead) Assert.Equal(block.Hash, BlockHeaderView.From(start, root).ComputeHash());

        const int FirstChecksumAt = PayloadByNumber.ResponseHeaderSize + 14;
        response[FirstChecksumAt] ^= 1;
        Assert.False(PayloadResponse.TryUnpackStart(response, block.Version, buffer, out _, out _));
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Header_is_written_as_the_known_bytes(string name)
    {
        RealBlock block = RealBlock.Load(name);
        ExecutionPayloadView.Read(block.Ssz, block.Version, out ExecutionPayloadView view);
        Span<byte> rlp = new byte[BlockHeaderView.SizeMax];
        int written = BlockHeaderView.From(view, view.Transactions.ComputeRoot()).Write(rlp);
        Assert.Equal(RealBlock.Text(block.Json, "headerRlp"), Hex.Encode(rlp[..written]));
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void L2BlockRef_of_a_real_block_has_the_recorded_L1_origin_and_sequence_number(string name)
    {
        RealBlock block = RealBlock.Load(name);
        ExecutionPayloadView.Read(block.Ssz, block.Version, out ExecutionPayloadView view);
        Assert.True(L2BlockRef.TryRead(view, block.Chain, out L2BlockRef reference));

        JsonElement known = block.Json.GetProperty("l2BlockRef");
        JsonElement origin = known.GetProperty("l1origin");
        Assert.Equal(new BlockId(block.Number, block.Hash), reference.Id);
        Assert.Equal(RealBlock.HashOf(known, "parentHash"), reference.ParentHash);
        Assert.Equal(known.GetProperty("timestamp").GetUInt64(), reference.Timestamp);
        Assert.Equal(new BlockId(origin.GetProperty("number").GetUInt64(), RealBlock.HashOf(origin, "hash")), reference.L1Origin);
        Assert.Equal(known.GetProperty("sequenceNumber").GetUInt64(), reference.SequenceNumber);
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Chain_spec_predicts_the_timestamp_and_payload_version_of_a_real_block(string name)
    {
        RealBlock block = RealBlock.Load(name);
        Assert.Equal(block.Payload.Timestamp, block.Chain.TimestampOf(block.Number));
        Assert.Equal(block.Number, block.Chain.ExpectedNumberAt(block.Payload.Timestamp));
        Assert.Equal(block.Version, block.Chain.VersionAt(block.Payload.Timestamp));

        // The vectors name the hardfork that introduced the layout. Later ones may also be active.
        Assert.True(block.Chain.ForkAt(block.Payload.Timestamp) >= block.Fork);
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Response_is_accepted_and_its_bytes_are_preserved(string name)
    {
        RealBlock block = RealBlock.Load(name);
        byte[] response = PayloadResponse.Encode(block.Ssz, block.Version);
        Assert.Equal(block.Json.GetProperty("vectors").GetProperty("reqRespVersion").GetByte(), response[1]);

        PayloadResponseReader reader = new(block.Chain);
        Assert.Equal(PayloadFault.None, reader.Read(response, block.Number, out BlockInfo facts));
        Assert.Equal(block.Hash, facts.Hash);
        Assert.Equal(block.Payload.ParentHash, facts.ParentHash);
        Assert.Equal(block.Number, facts.Number);
        Assert.Equal(block.Payload.Timestamp, facts.Timestamp);
        Assert.Equal(block.Version, facts.Version);
        Assert.Equal(block.Ssz.Length, facts.SszLength);
        Assert.Equal(block.Payload.Transactions.Count, facts.TransactionCount);
        Assert.True(reader.Ssz.SequenceEqual(block.Ssz));
        Assert.Equal(response, reader.ToWire(response));

        Assert.Equal(PayloadFault.WrongNumber, reader.Read(response, block.Number + 1, out _));
        Assert.True(reader.Ssz.IsEmpty);
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Every_truncation_fails_to_decode(string name)
    {
        RealBlock block = RealBlock.Load(name);
        byte[] response = PayloadResponse.Encode(block.Ssz, block.Version);
        PayloadResponseReader reader = new(block.Chain);
        for (int length = 0; length < response.Length; length += StepAt(length, response.Length))
        {
            PayloadFault fault = reader.Read(response.AsSpan(0, length), block.Number, out _);
            Assert.True(fault is PayloadFault.Empty or PayloadFault.Truncated, $"{fault} at {length}");
        }

        for (int length = 0; length < block.Ssz.Length; length += StepAt(length, block.Ssz.Length))
            Assert.False(IsAccepted(block.Ssz.AsSpan(0, length), block), $"accepted at {length}");
    }

    [Long]
    [Theory]
    [MemberData(nameof(Blocks))]
    public void Mutated_payload_never_throws_and_is_never_accepted_as_another_block(string name)
    {
        RealBlock block = RealBlock.Load(name);
        int count = block.Ssz.Length >= LargeFrom && !IsLong ? 1_000 : 10_000;
        Mutator mutator = new(block.Number, block.Ssz.Length);
        int refused = 0;
        for (int i = 0; i < count; i++)
        {
            byte[] mutated = mutator.Next(block.Ssz);

            // Equal hashes must imply identical bytes, or a malicious peer could alter fields that the hash does not cover.
            if (IsAccepted(mutated, block)) Assert.True(mutated.AsSpan().SequenceEqual(block.Ssz), $"mutation {i}");
            else refused++;
        }

        Assert.True(refused > count / 2);
    }

    [Long]
    [Theory]
    [MemberData(nameof(Blocks))]
    public void Mutated_response_never_throws_and_only_the_original_block_is_accepted(string name)
    {
        RealBlock block = RealBlock.Load(name);
        byte[] response = PayloadResponse.Encode(block.Ssz, block.Version);
        int count = response.Length >= LargeFrom && !IsLong ? 1_000 : 10_000;
        Mutator mutator = new(~block.Number, response.Length);
        PayloadResponseReader reader = new(block.Chain);
        int refused = 0;
        for (int i = 0; i < count; i++)
        {
            byte[] mutated = mutator.Next(response);
            PayloadFault fault = reader.Read(mutated, block.Number, out _);
            Assert.True(Enum.IsDefined(fault));
            if (fault != PayloadFault.None)
            {
                refused++;
                continue;
            }

            // Different framing can hold the same content. The stored bytes must decode to the same block.
            Assert.True(reader.Ssz.SequenceEqual(block.Ssz), $"mutation {i}");
            byte[] wire = reader.ToWire(mutated);
            Assert.Equal(PayloadFault.None, reader.Read(wire, block.Number, out _));
            Assert.True(reader.Ssz.SequenceEqual(block.Ssz), $"mutation {i}");
            Assert.True(wire.Length <= PayloadResponse.EncodedSizeMax(block.Ssz.Length));
        }

        Assert.True(refused > count / 2);
    }

    [Theory]
    [MemberData(nameof(Headers))]
    public void Standalone_header_has_the_expected_hash(string file)
    {
        using JsonDocument document = JsonDocument.Parse(File.ReadAllBytes(Path.Combine(RealBlock.HeaderFolder, file)));
        JsonElement json = document.RootElement, header = json.GetProperty("header");
        Assert.Equal("jovian", RealBlock.Text(json, "fork"));
        BlockHeaderView view = new()
        {
            Version = PayloadVersion.V4,
            ParentHash = RealBlock.HashOf(header, "parentHash"),
            FeeRecipient = RealBlock.AddressOf(header, "miner"),
            StateRoot = RealBlock.HashOf(header, "stateRoot"),
            TransactionsRoot = RealBlock.HashOf(header, "transactionsRoot"),
            ReceiptsRoot = RealBlock.HashOf(header, "receiptsRoot"),
            LogsBloom = RealBlock.Bytes(RealBlock.Text(header, "logsBloom")),
            Number = RealBlock.Quantity(header, "number"),
            GasLimit = RealBlock.Quantity(header, "gasLimit"),
            GasUsed = RealBlock.Quantity(header, "gasUsed"),
            Timestamp = RealBlock.Quantity(header, "timestamp"),
            ExtraData = RealBlock.Bytes(RealBlock.Text(header, "extraData")),
            PrevRandao = RealBlock.HashOf(header, "mixHash"),
            BaseFeePerGas = RealBlock.Quantity(header, "baseFeePerGas"),
            WithdrawalsRoot = RealBlock.HashOf(header, "withdrawalsRoot"),
            BlobGasUsed = RealBlock.Quantity(header, "blobGasUsed"),
            ExcessBlobGas = RealBlock.Quantity(header, "excessBlobGas"),
            ParentBeaconBlockRoot = RealBlock.HashOf(header, "parentBeaconBlockRoot"),
        };

        Span<byte> rlp = new byte[BlockHeaderView.SizeMax];
        Assert.Equal(RealBlock.Text(json, "headerRlp"), Hex.Encode(rlp[..view.Write(rlp)]));
        Assert.Equal(RealBlock.HashOf(json, "hash"), view.ComputeHash());
        Assert.Equal(Fork.Jovian, Networks.OpMainnet.ForkAt(view.Timestamp));
        Assert.Equal(view.Timestamp, Networks.OpMainnet.TimestampOf(view.Number));
    }

    public static TheoryData<string> Headers =>
        [.. Directory.GetFiles(RealBlock.HeaderFolder).Select(f => Path.GetFileName(f)!).Order()];

    private static bool IsAccepted(ReadOnlySpan<byte> ssz, RealBlock block) =>
        ExecutionPayloadView.Read(ssz, block.Version, out ExecutionPayloadView view) == PayloadFault.None
        && view.ComputeBlockHash() == view.BlockHash;

    // Steps through every byte, except that large blocks are sampled after the fixed part.
    private static int StepAt(int position, int length) => position < 1_000 || length < LargeFrom || IsLong ? 1 : LargeStep;

    [Fact]
    public void Largest_test_block_is_larger_than_one_snappy_chunk()
    {
        // Otherwise the truncations above would never fall on a chunk boundary.
        byte[] largest = RealBlock.Load("op-sepolia-26207962").Ssz;
        Assert.True(largest.Length > SnappyFraming.ChunkContentMax);
    }
}
