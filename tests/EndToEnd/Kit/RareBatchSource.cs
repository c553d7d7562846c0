using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>
/// An op-node of a <see cref="LiveChain"/> between two rare batches: its safe head is finalized, and does not advance. It
/// responds to <c>optimism_safeHeadAtL1Block</c> as in the recordings of <c>tests/Vectors/safe-head</c>.
/// </summary>
internal sealed class RareBatchSource : IAsyncDisposable
{
    /// <summary>Sample blocks advance their L1 origin at this interval.</summary>
    private const ulong BlocksPerOrigin = 6;

    /// <summary>L1 blocks from a block's origin to its batch, and from L1's finalized block to its head.</summary>
    private const ulong L1Delay = 2;

    private readonly LiveChain _chain;
    private readonly ulong _batched;
    private readonly RpcEndpoint _endpoint;
    private readonly AsyncLocal<JsonElement> _request = new();

    /// <param name="batched">The last block of the only batch, at least 24 blocks below the chain's head.</param>
    public RareBatchSource(LiveChain chain, ulong batched)
    {
        _chain = chain;
        _batched = batched;
        _endpoint = new RpcEndpoint(chain.Spec.ChainId, static _ => null)
        {
            OnRequest = request => _request.Value = request,
            Method = Respond,
        };
    }

    public Uri Url => _endpoint.Url;

    /// <summary>True if it runs with <c>--safedb.path</c>.</summary>
    public bool HasSafeHeadDatabase { get; set; }

    public ValueTask DisposeAsync() => _endpoint.DisposeAsync();

    private string Respond(string method) => method switch
    {
        "optimism_syncStatus" => Result(SyncStatus()),
        "optimism_safeHeadAtL1Block" => FindSafeHead(_request.Value.GetProperty("params")[0].GetString()!),
        _ => _chain.Respond(method),
    };

    private string FindSafeHead(string height)
    {
        if (!HasSafeHeadDatabase) return Error($"failed to get safe head at l1 block {height}: safe head database not enabled");
        ulong inclusion = OriginOf(_batched) + L1Delay;
        if (Convert.ToUInt64(height, 16) < inclusion) return Error("not found");
        return Result(new JsonObject { ["l1Block"] = IdOf(L1Block(inclusion)), ["safeHead"] = IdOf(L2Block(_batched)) });
    }

    private JsonObject SyncStatus()
    {
        ulong head = _chain.Head;
        JsonObject status = [];
        foreach (string key in (string[])["current_l1", "head_l1"]) status[key] = L1Block(OriginOf(head));
        foreach (string key in (string[])["current_l1_finalized", "safe_l1", "finalized_l1"])
            status[key] = L1Block(OriginOf(head) - L1Delay);
        foreach (string key in (string[])["unsafe_l2", "cross_unsafe_l2"]) status[key] = L2Block(head);
        foreach (string key in (string[])["pending_safe_l2", "local_safe_l2", "safe_l2", "finalized_l2"])
            status[key] = L2Block(_batched);
        return status;
    }

    private JsonObject L2Block(ulong number)
    {
        JsonObject block = _chain.L2Block(number);
        block["l1origin"] = IdOf(L1Block(OriginOf(number)));
        block["sequenceNumber"] = number % BlocksPerOrigin;
        return block;
    }

    private JsonObject L1Block(ulong number) => new()
    {
        ["hash"] = L1HashOf(number),
        ["number"] = number,
        ["parentHash"] = L1HashOf(number - 1),
        ["timestamp"] = _chain.Spec.TimestampOf((number - _chain.Spec.L1Genesis.Number) * BlocksPerOrigin),
    };

    private ulong OriginOf(ulong number) => _chain.Spec.L1Genesis.Number + (number / BlocksPerOrigin);

    private static string L1HashOf(ulong number) => SampleBlockWriter.L1Hash(new SampleChainOptions().Seed, number).ToString();

    private static JsonObject IdOf(JsonObject block) =>
        new() { ["hash"] = block["hash"]!.DeepClone(), ["number"] = block["number"]!.DeepClone() };

    private static string Result(JsonObject result) => $"\"result\":{result.ToJsonString()}";

    private static string Error(string message) => $"\"error\":{{\"code\":-32000,\"message\":\"{message}\"}}";
}
