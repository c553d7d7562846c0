using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>Generates a chain with receipts, and keeps only its latest payloads, so that long runs fit in memory.</summary>
internal sealed class RecentBlocks : IDisposable
{
    /// <summary>The chain starts above this height, because a shorter one is never pruned.</summary>
    public const ulong SkippedHeights = RetentionPolicy.NewestKept;

    /// <summary>Enough for the slowest start. With 100 chains, that is 2 GB.</summary>
    private const ulong PayloadsMax = 300;

    /// <summary>A short history lets finality start soon.</summary>
    private const ulong InitialBlocks = 12;

    private readonly ConcurrentDictionary<ulong, SampleBlock> _payloads = new();
    private readonly IEnumerator<SampleBlock> _samples;
    private readonly int? _recordedBytes;
    private volatile SampleBlock _latest;

    public RecentBlocks(DrivenChainOptions options)
    {
        (int index, int blockMilliseconds) = options;
        int bytes = options.BlockBytes ?? 30_000 + (10_000 * (index % 8));
        _recordedBytes = options.IsRecorded ? bytes : null;
        long now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        int period = Math.Max(1, blockMilliseconds / 1_000);
        ulong age = (SkippedHeights + InitialBlocks) * (ulong)blockMilliseconds / 1_000;
        SampleChain sample = new(new SampleChainOptions
        {
            ChainId = SampleChainOptions.DefaultChainId + (ulong)index,
            Seed = 1 + (ulong)index,
            BlockBytes = bytes,
            GenesisTime = (ulong)(now - (now % period) - (index % period)) - age,
            BlockMilliseconds = (ulong)blockMilliseconds,
        });
        Spec = sample.Spec;
        Receipts = StubReceipts.Create(bytes / 500);
        _samples = sample.Blocks(long.MaxValue).GetEnumerator();
        _latest = sample.Genesis;
        for (ulong i = 0; i < InitialBlocks; i++) Produce();
    }

    public ChainSpec Spec { get; }

    public StubReceipts Receipts { get; }

    public ConcurrentDictionary<string, BlockId> ByHash { get; } = new();

    public BlockId Head => _latest.Facts.Id;

    public BlockInfo this[ulong number] => _payloads[number].Facts;

    public SampleBlock Produce()
    {
        _samples.MoveNext();
        BlockInfo sample = _samples.Current.Facts;
        ExecutionPayload payload = ExecutionPayload.From(Read(_samples.Current));
        payload.BlockNumber += SkippedHeights;
        payload.Timestamp = Spec.TimestampOf(payload.BlockNumber);
        if (sample.Number > 1) payload.ParentHash = Head.Hash;
        else payload.ParentHash = payload.StateRoot;   // any hash that no block has
        if (_recordedBytes is { } bytes) RecordedTransactions.Fill(payload, sample.Version, bytes);
        else InvalidateSignatures(payload);
        payload.ReceiptsRoot = Receipts.Root;
        payload.BlockHash = payload.ComputeBlockHash(sample.Version);
        BlockInfo facts = sample with
        {
            Number = payload.BlockNumber,
            Hash = payload.BlockHash,
            ParentHash = payload.ParentHash,
            Timestamp = payload.Timestamp,
        };
        SampleBlock block = new(facts, payload.ToSsz(sample.Version));
        ByHash[$"{facts.Hash}"] = facts.Id;
        _payloads[facts.Number] = block;
        _payloads.TryRemove(facts.Number - PayloadsMax, out _);
        _latest = block;
        return block;
    }

    /// <summary>Returns a block as JSON by its hash or hexadecimal number, or null. Any tag means the head.</summary>
    public byte[]? FindJson(string key)
    {
        ulong number = key switch
        {
            { Length: > Hash32.Size } => ByHash.GetValueOrDefault(key).Number,
            ['0', 'x', ..] => Convert.ToUInt64(key, 16),
            _ => Head.Number,
        };
        return _payloads.TryGetValue(number, out SampleBlock? block) ? ToJson(block) : null;
    }

    public void Dispose() => _samples.Dispose();

    /// <summary>Returns a block as <c>eth_getBlockByNumber</c> does, with its transactions.</summary>
    public static byte[] ToJson(SampleBlock block)
    {
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) BlockJson.TryWriteFull(writer, Read(block));
        return json.WrittenSpan.ToArray();
    }

    /// <summary>Otherwise <see cref="ToJson"/> would recover each sender, which starves the silo and the clients.</summary>
    public static void InvalidateSignatures(ExecutionPayload payload)
    {
        // The first transaction is a deposit. The others end with their signature.
        for (int i = 1; i < payload.Transactions.Count; i++)
        {
            byte[] transaction = payload.Transactions[i].ToArray();
            transaction.AsSpan(^Hash32.Size).Fill(0xff);
            payload.Transactions[i] = transaction;
        }
    }

    public static ExecutionPayloadView Read(SampleBlock block)
    {
        ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view);
        return view;
    }
}
