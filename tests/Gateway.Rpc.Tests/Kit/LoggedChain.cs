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

/// <summary>The sample chain, whose transactions have written logs, with receipts that the headers vouch for.</summary>
/// <remarks>In block N the contract 0xaa... has written a log with the topics 0x11... and N in each transaction but the
/// first.</remarks>
internal sealed class LoggedChain
{
    private readonly Dictionary<string, byte[]> _answers = [];

    private LoggedChain(ChainSpec spec) => Spec = spec;

    public static string Contract { get; } = "0x" + new string('a', 40);

    public static string Topic { get; } = "0x" + new string('1', 64);

    public ChainSpec Spec { get; }

    /// <summary>From block 1 on.</summary>
    public List<(BlockInfo Facts, byte[] Wire, Receipt[] Receipts)> Blocks { get; } = [];

    /// <summary>Makes the chain up to a height; with <paramref name="noLogsAt"/> some heights have none, and from
    /// <paramref name="splitAt"/> on there are other blocks. With <paramref name="milliseconds"/> each block says its time as
    /// those of Base do.</summary>
    public static LoggedChain Make(
        ulong last, Func<ulong, bool>? noLogsAt = null, ulong? splitAt = null, int? milliseconds = null)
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

            return Execute(payload, (i) => i == 0 || !hasLogs ? default : Log(payload.BlockNumber));
        })) chain.Add(payload, version, receipts);
        return chain;
    }

    /// <summary>Receipts of a block's transactions, with the logs that are given for each.</summary>
    public static Receipt[] Execute(ExecutionPayload payload, Func<int, byte[]?> logs) =>
    [
        .. payload.Transactions.Select((t, i) => new Receipt(
            t.Span[0] >= 0xc0 ? (byte)0 : t.Span[0], true, 21_000 * ((ulong)i + 1), logs(i),
            t.Span[0] == 0x7e ? payload.BlockNumber : null, t.Span[0] == 0x7e ? 1UL : null)),
    ];

    /// <summary>Gives sample blocks receipts, and links them anew.</summary>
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

    /// <summary>A log as receipts have it.</summary>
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

    /// <summary>The answer of an execution client to <c>eth_getBlockReceipts</c>.</summary>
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

    private static byte[] Log(ulong number) => Log(
        Convert.FromHexString(Contract[2..]), [], Convert.FromHexString(Topic[2..]), Convert.FromHexString($"{number:x64}"));
}
