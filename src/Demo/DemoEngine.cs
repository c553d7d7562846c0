using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Demo;

/// <summary>A stub execution client. Accepts payloads in order over the Engine API without executing them.</summary>
/// <remarks>It models no real client: it never restarts, prunes or rejects a block.</remarks>
internal sealed class DemoEngine : IAsyncDisposable
{
    private readonly ulong _chainId;
    private readonly Dictionary<string, ulong> _heights = [];
    private readonly Dictionary<string, string> _hashes = [];   // by tag or height in hex; the demo chain has no reorgs
    private readonly DemoRpcServer _server;
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ulong _targetHeight;
    private string _head = "";

    /// <param name="head">The initial head, as if restored from a snapshot.</param>
    /// <param name="targetHeight">The height at which <see cref="Done"/> completes.</param>
    public DemoEngine(ulong chainId, BlockId head, ulong targetHeight = ulong.MaxValue)
    {
        _chainId = chainId;
        _targetHeight = targetHeight;
        Import(head);
        _server = new DemoRpcServer((method, parameters) =>
        {
            lock (_lock) return Task.FromResult(Handle(method, parameters));
        });
    }

    public string Url => _server.Url;

    /// <summary>Completes when a forkchoice update reaches the target height.</summary>
    public Task Done => _done.Task;

    /// <summary>Adds a block and advances the head to it, as the client's own op-node would.</summary>
    public void Import(BlockId block)
    {
        lock (_lock)
        {
            string hash = block.Hash.ToString();
            Add(hash, block.Number);
            if (block.Number >= _heights.GetValueOrDefault(_head)) _head = hash;
        }
    }

    /// <summary>Sets the safe and finalized heads, as the client's own op-node would.</summary>
    public void SetDerived(BlockId safe, BlockId finalized)
    {
        lock (_lock)
        {
            Add(safe.Hash.ToString(), safe.Number);
            Add(finalized.Hash.ToString(), finalized.Number);
            SetTag("safe", safe.Hash.ToString());
            SetTag("finalized", finalized.Hash.ToString());
        }
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    /// <returns>The JSON result, or null for an unsupported method.</returns>
    private string? Handle(string method, JsonElement parameters)
    {
        switch (method)
        {
            case "eth_chainId": return $"\"0x{_chainId:x}\"";
            case "eth_blockNumber": return $"\"0x{_heights[_head]:x}\"";
            case "eth_syncing": return "false";
            case "web3_clientVersion": return "\"stub/v1.0.0\"";
            case "eth_getBlockByNumber" when !parameters[1].GetBoolean():   // the stub keeps no transactions
                string which = parameters[0].GetString()!;
                string? hash = which == "latest" ? _head : _hashes.GetValueOrDefault(which);
                return hash is null ? "null" : $"{{\"number\":\"0x{_heights[hash]:x}\",\"hash\":\"{hash}\"}}";
            case "engine_forkchoiceUpdatedV3":
                string head = parameters[0].GetProperty("headBlockHash").GetString()!;
                bool isKnown = _heights.TryGetValue(head, out ulong height);
                if (isKnown) _head = head;
                SetTag("safe", parameters[0].GetProperty("safeBlockHash").GetString()!);
                SetTag("finalized", parameters[0].GetProperty("finalizedBlockHash").GetString()!);
                if (isKnown && height >= _targetHeight) _done.TrySetResult();
                return $"{{\"payloadStatus\":{Status(isKnown)}}}";
            case var other when other.StartsWith("engine_newPayload", StringComparison.Ordinal):
                JsonElement payload = parameters[0];
                bool hasParent = _heights.TryGetValue(payload.GetProperty("parentHash").GetString()!, out ulong parent);
                if (hasParent) Add(payload.GetProperty("blockHash").GetString()!, parent + 1);
                return Status(hasParent);
            default: return null;
        }
    }

    private void Add(string hash, ulong height)
    {
        _heights[hash] = height;
        _hashes[$"0x{height:x}"] = hash;
    }

    private static string Status(bool isValid) => $"{{\"status\":\"{(isValid ? "VALID" : "SYNCING")}\"}}";

    private void SetTag(string tag, string hash)
    {
        if (_heights.ContainsKey(hash)) _hashes[tag] = hash;
    }
}
