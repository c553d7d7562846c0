using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Bench.Processes.ManyChains;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Demo.Samples;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>
/// A chain of 262,144 blocks that all have the same transactions and receipts, so that an endpoint can serve gigabytes of valid
/// responses from one template each. Every transaction except the deposit has three logs.
/// </summary>
/// <remarks>The receipts name the first block's hash and number, which no reader verifies or uses.</remarks>
internal sealed class RepeatingChain
{
    private const int LogsPerTransaction = 3;

    /// <summary>See <see cref="SampleChainOptions.BlockBytes"/>.</summary>
    private const int BytesPerTransaction = 500;

    private readonly ChainSpec _spec;
    private readonly PayloadVersion _version;
    private readonly byte[] _ssz;   // of the first block
    private readonly Hash32 _transactionsRoot;
    private readonly Hash32[] _hashes = new Hash32[Heights.Count + 1];   // from the first block's parent on
    private readonly Dictionary<Hash32, ulong> _heights = [];
    private readonly Template _full;
    private readonly Template _header;
    private readonly Template _raw;
    private readonly byte[] _receipts;
    private readonly byte[] _rawReceipts;

    /// <param name="transactions">Number of transactions per block, with the deposit.</param>
    public RepeatingChain(int transactions)
    {
        SampleChain samples = new(new SampleChainOptions { BlockBytes = transactions * BytesPerTransaction, HasReceipts = true });
        SampleBlock sample = samples.Blocks(1).Single();
        Receipt[] receipts = WithMoreLogs(SampleReceipts.Of(RecentBlocks.Read(sample)));
        Transactions = receipts.Length;
        _spec = samples.Spec;
        _version = sample.Facts.Version;

        ExecutionPayload first = ExecutionPayload.From(RecentBlocks.Read(sample));
        first.BlockNumber = Heights.First;
        first.Timestamp = _spec.TimestampOf(Heights.First);
        first.ParentHash = _hashes[0] = Keccak256.Hash("parent"u8);
        first.ReceiptsRoot = ReceiptList.ComputeRoot(receipts, hasNonces: true);
        first.BlockHash = first.ComputeBlockHash(_version);
        _ssz = first.ToSsz(_version);
        ExecutionPayloadView view = FirstBlock;
        _transactionsRoot = view.Transactions.ComputeRoot();
        for (ulong height = Heights.First; height <= Heights.Last; height++)
        {
            _hashes[height - Heights.First + 1] = Keccak256.Hash(EncodeHeader(height));
            _heights[HashOf(height)] = height;
        }

        _full = new Template(SampleJson.Block(view, isFull: true), JsonValuesOf);
        _header = new Template(SampleJson.Block(view, isFull: false), JsonValuesOf);
        _raw = new Template(RawResults.Block(view), height => [Convert.ToHexStringLower(EncodeHeader(height))]);
        _rawReceipts = RawResults.Receipts(receipts);
        using MemoryStream json = new();
        using (Utf8JsonWriter writer = new(json)) ReceiptJson.Write(writer, view, _spec, receipts);
        _receipts = json.ToArray();
    }

    /// <summary>All heights have the same number of digits, as the templates require.</summary>
    public static BlockRange Heights { get; } = new(0x10_0000, 0x13_ffff);

    public ulong ChainId => _spec.ChainId;

    public int Transactions { get; }

    public int Logs => (Transactions - 1) * LogsPerTransaction;

    private ExecutionPayloadView FirstBlock
    {
        get
        {
            ExecutionPayloadView.Read(_ssz, _version, out ExecutionPayloadView view);
            return view;
        }
    }

    public byte[]? FindBlock(string key) => Find(key) is { } height ? _full.Fill(height) : null;

    public byte[]? FindHeader(string key) => Find(key) is { } height ? _header.Fill(height) : null;

    public byte[]? FindRawBlock(string key) => Find(key) is { } height ? _raw.Fill(height) : null;

    public byte[]? FindReceipts(string key) => Find(key) is null ? null : _receipts;

    public byte[]? FindRawReceipts(string key) => Find(key) is null ? null : _rawReceipts;

    /// <summary>Returns the settings of this chain.</summary>
    /// <param name="rollup">The file to write the rollup config to.</param>
    /// <param name="source">A trusted source, which a stream needs to anchor its chunks; null to trust the last block.</param>
    public JsonObject ToSettings(string rollup, Uri endpoint, Uri? source)
    {
        File.WriteAllBytes(rollup, RollupConfig.Write(_spec));
        JsonObject settings = new() { ["name"] = GatewayClient.OldChain, ["rollup"] = rollup, ["endpoints"] = $"{endpoint}" };
        if (source is null)
        {
            settings["anchors"] = $"{Heights.Last}:{HashOf(Heights.Last)}";
            return settings;
        }

        settings["source"] = $"{source}";
        settings["sourceKind"] = "execution";
        settings["follow"] = new JsonObject { ["finality"] = "source" };   // the chain does not grow
        return settings;
    }

    /// <summary>The logs are those of the following transactions, so the block's bloom filter stays the same.</summary>
    private static Receipt[] WithMoreLogs(Receipt[] receipts)
    {
        Receipt[] signed = receipts[1..];
        return [receipts[0], .. signed.Select((receipt, i) => receipt with { Logs = LogsFrom(i) })];

        byte[] LogsFrom(int index) =>
            [.. Enumerable.Range(index, LogsPerTransaction).SelectMany(i => signed[i % signed.Length].Logs.ToArray())];
    }

    /// <param name="key">A hash, a hexadecimal number, or any tag for the last block.</param>
    private ulong? Find(string key)
    {
        if (key is not ['0', 'x', ..]) return Heights.Last;
        if (key.Length > 2 + (2 * sizeof(ulong))) return _heights.TryGetValue(Hash32.Parse(key), out ulong known) ? known : null;
        ulong height = Convert.ToUInt64(key, 16);
        return Heights.Contains(height) ? height : null;
    }

    private Hash32 HashOf(ulong height) => _hashes[height + 1 - Heights.First];

    private byte[] EncodeHeader(ulong height)
    {
        BlockHeaderView header = BlockHeaderView.From(FirstBlock, _transactionsRoot) with
        {
            Number = height,
            Timestamp = _spec.TimestampOf(height),
            ParentHash = HashOf(height - 1),
        };
        Span<byte> rlp = stackalloc byte[BlockHeaderView.SizeMax];
        return rlp[..header.Write(rlp)].ToArray();
    }

    private string[] JsonValuesOf(ulong height) =>
        [$"{HashOf(height)}", $"{HashOf(height - 1)}", $"\"0x{height:x}\"", $"\"0x{_spec.TimestampOf(height):x}\""];

    /// <summary>The first block's JSON, in which some values of constant length are replaced with another block's.</summary>
    private sealed class Template(byte[] json, Func<ulong, string[]> valuesOf)
    {
        private readonly int[][] _offsets = [.. valuesOf(Heights.First).Select(value => FindAll(json, value))];

        public byte[] Fill(ulong height)
        {
            byte[] filled = [.. json];
            foreach ((string value, int[] offsets) in valuesOf(height).Zip(_offsets))
            {
                foreach (int offset in offsets) Encoding.ASCII.GetBytes(value, filled.AsSpan(offset));
            }

            return filled;
        }

        private static int[] FindAll(byte[] json, string value) =>
            [.. Regex.Matches(Encoding.ASCII.GetString(json), Regex.Escape(value)).Select(static match => match.Index)];
    }
}
