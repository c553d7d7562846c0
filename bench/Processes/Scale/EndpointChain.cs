using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>A chain whose blocks are kept as the results of <c>eth_getBlockByNumber</c>.</summary>
internal sealed class EndpointChain
{
    /// <summary>See <see cref="SampleChainOptions.BlockBytes"/>.</summary>
    private const int BytesPerTransaction = 500;

    private readonly ChainSpec _spec;
    private readonly List<Hash32> _hashes;
    private readonly Dictionary<string, byte[]> _results = [];
    private readonly Dictionary<string, (ulong Height, byte[] Json)> _receipts = [];

    private EndpointChain(ChainSpec spec)
    {
        _spec = spec;
        _hashes = [spec.Genesis.Hash];
    }

    public ulong ChainId => _spec.ChainId;

    public static EndpointChain FromSamples(int blockBytes, ulong blocks)
    {
        SampleChain samples = new(new SampleChainOptions { BlockBytes = blockBytes });
        EndpointChain chain = new(samples.Spec);
        foreach (SampleBlock sample in samples.Blocks(blocks))
        {
            ExecutionPayload payload = ExecutionPayload.From(RecentBlocks.Read(sample));
            RecentBlocks.InvalidateSignatures(payload);
            chain.Link(payload);
            chain.Add(payload, RecentBlocks.ToJson(sample with { Ssz = payload.ToSsz(sample.Facts.Version) }));
        }

        return chain;
    }

    /// <summary>Returns a chain with receipts. Its signatures are valid, because receipts include the sender.</summary>
    public static EndpointChain WithReceipts(int transactions, ulong blocks)
    {
        SampleChain samples = new(new SampleChainOptions { BlockBytes = transactions * BytesPerTransaction, HasReceipts = true });
        EndpointChain chain = new(samples.Spec);
        var encoded = samples.Blocks(blocks).AsParallel().AsOrdered().Select(sample => (
            sample.Facts.Id,
            Block: SampleJson.Block(RecentBlocks.Read(sample), isFull: true),
            Receipts: SampleJson.Receipts(RecentBlocks.Read(sample), samples.Spec)));
        foreach ((BlockId id, byte[] block, byte[] receipts) in encoded)
        {
            chain.Add(id, block);
            foreach (string key in KeysOf(id)) chain._receipts[key] = (id.Number, receipts);
        }

        return chain;
    }

    /// <summary>Repeats the recorded responses of OP Mainnet, with new heights, timestamps and hashes.</summary>
    /// <remarks>Together they are four times as long as gzip's window, so the repetition does not help compression.</remarks>
    public static EndpointChain FromRealBlocks(ulong blocks)
    {
        EndpointChain chain = new(new SampleChain(new SampleChainOptions { Fork = Fork.Regolith }).Spec);
        (ExecutionPayload Payload, JsonNode Result)[] recorded =
        [
            .. from file in Directory.GetFiles(RepositoryRoot.Combine("tests", "Vectors", "real-blocks", "rpc"), "op-mainnet-*")
               orderby file
               let block = RealBlock.Load(Path.GetFileName(file).Split('.')[0])
               select (block.Payload, JsonNode.Parse(File.ReadAllBytes(file))!["result"]!),
        ];
        for (int i = 0; i < (int)blocks; i++)
        {
            (ExecutionPayload payload, JsonNode result) = recorded[i % recorded.Length];
            chain.Link(payload);
            result["number"] = $"0x{payload.BlockNumber:x}";
            result["timestamp"] = $"0x{payload.Timestamp:x}";
            result["parentHash"] = $"{payload.ParentHash}";
            result["hash"] = $"{payload.BlockHash}";
            foreach (JsonNode? transaction in result["transactions"]!.AsArray())
            {
                transaction!["blockNumber"] = $"0x{payload.BlockNumber:x}";
                transaction["blockHash"] = $"{payload.BlockHash}";
            }

            chain.Add(payload, JsonSerializer.SerializeToUtf8Bytes(result));
        }

        return chain;
    }

    /// <summary>Returns a block by its hash or hexadecimal number, or null.</summary>
    public byte[]? FindJson(string key) => _results.GetValueOrDefault(key);

    /// <summary>Returns a block's height and receipts by its hash or hexadecimal number, or null.</summary>
    public (ulong Height, byte[] Json)? FindReceipts(string key) => _receipts.TryGetValue(key, out var found) ? found : null;

    /// <summary>Returns the settings of a chain that can fetch these ranges from an endpoint.</summary>
    /// <param name="rollup">The file to write the rollup config to.</param>
    public JsonObject ToSettings(string rollup, IEnumerable<BlockRange> ranges, Uri endpoint)
    {
        File.WriteAllBytes(rollup, RollupConfig.Write(_spec));
        return new JsonObject
        {
            ["name"] = GatewayClient.OldChain,
            ["rollup"] = rollup,
            ["anchors"] = string.Join(',', ranges.Select(r => $"{r.Last}:{_hashes[(int)r.Last]}")),
            ["endpoints"] = $"{endpoint}",
            ["receipts"] = _receipts.Count > 0 ? "all" : "none",
        };
    }

    /// <summary>Makes a payload the child of the last block.</summary>
    private void Link(ExecutionPayload payload)
    {
        payload.BlockNumber = (ulong)_hashes.Count;
        payload.Timestamp = _spec.TimestampOf(payload.BlockNumber);
        payload.ParentHash = _hashes[^1];
        payload.BlockHash = payload.ComputeBlockHash(_spec.VersionAt(payload.Timestamp));
    }

    private void Add(ExecutionPayload payload, byte[] result) => Add(new BlockId(payload.BlockNumber, payload.BlockHash), result);

    private void Add(BlockId block, byte[] result)
    {
        _hashes.Add(block.Hash);
        foreach (string key in KeysOf(block)) _results[key] = result;
    }

    private static string[] KeysOf(BlockId block) => [$"0x{block.Number:x}", $"{block.Hash}"];
}
