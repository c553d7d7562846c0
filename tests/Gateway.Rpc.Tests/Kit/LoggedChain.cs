using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Demo.Samples;
using OpSync.Sync.Storing;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>The sample chain with logs, and with receipts that match the headers' receipts roots.</summary>
/// <remarks>
/// In block N, each transaction except the first has a log from contract 0xaa... with the topics 0x11... and N.
/// </remarks>
internal sealed class LoggedChain
{
    private readonly Dictionary<string, byte[]> _answers = [];

    private LoggedChain(ChainSpec spec) => Spec = spec;

    public static string Contract { get; } = "0x" + new string('a', 40);

    public static string Topic { get; } = "0x" + new string('1', 64);

    public ChainSpec Spec { get; }

    /// <summary>The blocks, starting at block 1.</summary>
    public List<(BlockInfo Facts, byte[] Wire, Receipt[] Receipts)> Blocks { get; } = [];

    /// <summary>
    /// Builds the chain up to a height. <paramref name="noLogsAt"/> selects heights without logs, and the chain diverges from
    /// <paramref name="splitAt"/>. With <paramref name="milliseconds"/>, each block carries a millisecond timestamp as on Base.
    /// Each log has <paramref name="dataBytes"/> bytes of data. The first log of a block is repeated <paramref name="copies"/>
    /// times.
    /// </summary>
    public static LoggedChain Make(
        ulong last, Func<ulong, bool>? noLogsAt = null, ulong? splitAt = null, int? milliseconds = null, int dataBytes = 0,
        int copies = 1)
    {
        SampleChain samples = new(new SampleChainOptions { Profile = SampleProfile.Small, SplitAt = splitAt, SplitSeed = 5 });
        LoggedChain chain = new(samples.Spec);
        foreach ((ExecutionPayload payload, PayloadVersion version, Receipt[] receipts) in Link(samples, last, payload =>
        {
            bool hasLogs = noLogsAt?.Invoke(payload.BlockNumber) != true;
            if (milliseconds is { } part)
            {
                byte[] time = new byte[TimeDeposit.Size];
                TimeDeposit.Write(payload.BlockNumber, part, time);
                payload.Transactions.Insert(1, time);
            }

            byte[] log = Log(payload.BlockNumber, dataBytes);
            byte[] repeated = [.. Enumerable.Repeat(log, copies).SelectMany(static bytes => bytes)];
            return Execute(payload, i => (hasLogs ? i : 0) switch { 0 => null, 1 => repeated, _ => log });
        })) chain.Add(payload, version, receipts);
        return chain;
    }

    /// <summary>Builds receipts for a block's transactions, with the given logs for each.</summary>
    public static Receipt[] Execute(ExecutionPayload payload, Func<int, byte[]?> logs) =>
    [
        .. payload.Transactions.Select((t, i) => new Receipt(
            t.Span[0] >= 0xc0 ? (byte)0 : t.Span[0], true, 21_000 * ((ulong)i + 1), logs(i),
            t.Span[0] == 0x7e ? payload.BlockNumber : null, t.Span[0] == 0x7e ? 1UL : null)),
    ];

    /// <summary>Adds receipts to sample blocks and recomputes their hashes and parent links.</summary>
    public static IEnumerable<(ExecutionPayload Payload, PayloadVersion Version, Receipt[] Receipts)> Link(
        SampleChain samples, ulong last, Func<ExecutionPayload, Receipt[]> execute)
    {
        Hash32 parent = samples.Genesis.Facts.Hash;
        foreach (SampleBlock sample in samples.Blocks(last))
        {
            PayloadVersion version = sample.Facts.Version;
            ExecutionPayload payload = Copy(sample.Ssz, version);
            Receipt[] receipts = execute(payload);
            payload.ParentHash = parent;
            payload.ReceiptsRoot = ReceiptList.ComputeRoot(receipts, hasNonces: true);
            payload.LogsBloom = new byte[LogsBloom.Size];
            foreach (Receipt receipt in receipts) LogsBloom.Add(payload.LogsBloom, receipt.ReadLogs());
            parent = payload.BlockHash = payload.ComputeBlockHash(version);
            yield return (payload, version, receipts);
        }
    }

    /// <summary>RLP-encodes a log as it appears in a receipt.</summary>
    public static byte[] Log(ReadOnlySpan<byte> contract, ReadOnlySpan<byte> data, params byte[][] topics)
    {
        int topicsSize = 33 * topics.Length;
        int size = 21 + RlpWriter.HeaderSize(topicsSize) + topicsSize + RlpWriter.StringSize(data);
        byte[] log = new byte[RlpWriter.HeaderSize(size) + size];
        RlpWriter writer = new(log);
        writer.WriteListHeader(size);
        writer.WriteString(contract);
        writer.WriteListHeader(topicsSize);
        foreach (byte[] topic in topics) writer.WriteString(topic);
        writer.WriteString(data);
        return log;
    }

    /// <summary>Returns an execution client's response to <c>eth_getBlockReceipts</c>.</summary>
    public byte[]? FindReceipts(string hash) => _answers.GetValueOrDefault(hash);

    /// <summary>Returns a block as <c>eth_getBlockByNumber</c> does.</summary>
    public byte[] BlockJsonAt(ulong number, bool isFull)
    {
        (BlockInfo facts, byte[] wire, Receipt[] receipts) = Blocks[(int)number - 1];
        PayloadResponseReader reader = new(Spec);
        reader.Read(wire, number, out _);
        ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView payload);
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json))
        {
            if (isFull) BlockJson.TryWriteFull(writer, payload, long.MaxValue, receipts);
            else BlockJson.WriteWithHashes(writer, payload);
        }

        return json.WrittenSpan.ToArray();
    }

    /// <summary>Stores the blocks, or a part of them.</summary>
    public Task StoreAsync(
        IBlockStore store, CancellationToken cancellationToken, Range? part = null, TrustRank rank = TrustRank.Configured) =>
        store.AppendAsync(
            [
                .. Blocks.Take(part ?? Range.All).Select(b => new AppendItem(
                    new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, b.Wire), rank)),
            ],
            cancellationToken).AsTask();

    private void Add(ExecutionPayload payload, PayloadVersion version, Receipt[] receipts)
    {
        byte[] ssz = payload.ToSsz(version), wire = PayloadResponse.Encode(ssz, version);
        PayloadFault fault = new PayloadResponseReader(Spec).Read(wire, payload.BlockNumber, out BlockInfo facts);
        if (fault != PayloadFault.None) throw new InvalidOperationException($"Block {payload.BlockNumber}: {fault}.");
        Blocks.Add((facts, wire, receipts));
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view);
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) ReceiptJson.Write(writer, view, Spec, receipts);
        _answers[facts.Hash.ToString()] = json.WrittenSpan.ToArray();
    }

    private static ExecutionPayload Copy(byte[] ssz, PayloadVersion version)
    {
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view);
        return ExecutionPayload.From(view);
    }

    private static byte[] Log(ulong number, int dataBytes) => Log(
        Convert.FromHexString(Contract[2..]), new byte[dataBytes],
        Convert.FromHexString(Topic[2..]), Convert.FromHexString($"{number:x64}"));
}
