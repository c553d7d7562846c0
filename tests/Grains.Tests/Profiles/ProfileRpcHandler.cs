using System.Buffers;
using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Grains.Tests.Profiles;

/// <summary>Serves a <see cref="ProfileChain"/> in memory, as its trusted source and its L1 endpoint.</summary>
internal sealed class ProfileRpcHandler(ProfileChain chain, ProfileSource kind, bool hasP2p, TimeProvider time)
    : HttpMessageHandler
{
    public static readonly Uri SourceUrl = new("http://source.example/");
    public static readonly Uri L1Url = new("http://l1.example/");

    private static readonly TimeSpan LightNodeDelay = TimeSpan.FromSeconds(4);

    private readonly string _rollupConfig = Encoding.UTF8.GetString(RollupConfig.Write(chain.Spec));

    /// <summary>True if it serves the proof of finality, as an op-supernode always does.</summary>
    public bool HasSafeHeadDatabase { get; set; } = kind == ProfileSource.Supernode;

    /// <summary>The time of the last L1 block whose blobs it can fetch; null if its beacon endpoint works.</summary>
    public DateTimeOffset? BlobsEndAt { get; set; }

    public ulong Safe => chain.SafeAt(DerivedUntil);

    public ulong Finalized => chain.FinalizedAt(DerivedUntil);

    private ulong Tip => hasP2p ? chain.TipAt(time.GetUtcNow()) : Safe;

    private DateTimeOffset DerivedUntil =>
        BlobsEndAt ?? (time.GetUtcNow() - (kind == ProfileSource.LightOpNode ? LightNodeDelay : default));

    private L1BlockRef FinalizedL1 => chain.L1BlockAt(chain.FinalizedL1Time(time.GetUtcNow()));

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using JsonDocument call = JsonDocument.Parse(await request.Content!.ReadAsByteArrayAsync(cancellationToken));
        string outcome = Respond(request.RequestUri!, call.RootElement) is { } result
            ? $"\"result\":{result}"
            : "\"error\":{\"code\":-32601,\"message\":\"the method does not exist\"}";
        string body = "{\"jsonrpc\":\"2.0\",\"id\":1," + outcome + "}";
        return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(body) };
    }

    private string? Respond(Uri url, JsonElement call)
    {
        string method = call.GetProperty("method").GetString()!;
        if (url == L1Url) return WriteHeader(FinalizedL1.Id, FinalizedL1.ParentHash, FinalizedL1.Timestamp);
        if (kind == ProfileSource.Supernode && url == SourceUrl) return method == "supernode_syncStatus" ? "{}" : null;
        bool isExecution = kind is ProfileSource.Execution or ProfileSource.ExecutionWithL1;
        return (isExecution, method) switch
        {
            (true, "eth_chainId") => $"\"0x{chain.Spec.ChainId:x}\"",
            (true, "eth_getBlockByNumber") => WriteBlock(call.GetProperty("params")[0].GetString()),
            (false, "optimism_syncStatus") => WriteStatus(),
            (false, "optimism_safeHeadAtL1Block") when HasSafeHeadDatabase =>
                WriteSafeHead(Convert.ToUInt64(call.GetProperty("params")[0].GetString(), 16)),
            (false, "optimism_rollupConfig") => _rollupConfig,
            (false, "optimism_version") => "\"v1.19.0\"",
            (false, "optimism_dependencySet") when chain.Profile.HasInterop => """{"dependencies":{"901":{},"902":{}}}""",
            _ => null,
        };
    }

    private string WriteBlock(string? tag)
    {
        L2BlockRef block = chain.Block(tag switch
        {
            "safe" => Safe,
            "finalized" => Finalized,
            _ => Tip,
        });
        return WriteHeader(block.Id, block.ParentHash, block.Timestamp);
    }

    private string WriteSafeHead(ulong l1Height)
    {
        DateTimeOffset l1Time = chain.Spec.TimeOf(0).AddTicks(chain.Profile.L1BlockTime.Ticks * (long)l1Height);
        BlockId l1Block = chain.L1BlockAt(l1Time).Id;
        BlockId safeHead = chain.Block(chain.SafeAt(l1Time)).Id;
        return $"{{\"l1Block\":{WriteId(l1Block)},\"safeHead\":{WriteId(safeHead)}}}";
    }

    private static string WriteId(BlockId id) => $"{{\"hash\":\"{id.Hash}\",\"number\":{id.Number}}}";

    private static string WriteHeader(BlockId id, Hash32 parent, ulong timestamp) =>
        $$"""{"number":"0x{{id.Number:x}}","hash":"{{id.Hash}}","parentHash":"{{parent}}","timestamp":"0x{{timestamp:x}}"}""";

    private string WriteStatus()
    {
        L1BlockRef head = chain.L1BlockAt(time.GetUtcNow());
        L2BlockRef tip = chain.Block(Tip);
        L2BlockRef safe = chain.Block(Safe);
        SyncStatus status = new()
        {
            CurrentL1 = BlobsEndAt is { } end ? chain.L1BlockAt(end) : head,
            CurrentL1Finalized = FinalizedL1,
            HeadL1 = head,
            SafeL1 = chain.L1BlockAt(time.GetUtcNow() - ProfileChain.Epoch),
            FinalizedL1 = FinalizedL1,
            UnsafeL2 = tip,
            CrossUnsafeL2 = tip,
            SafeL2 = safe,
            LocalSafeL2 = safe,
            PendingSafeL2 = kind == ProfileSource.LightOpNode ? default : safe,
            FinalizedL2 = chain.Block(Finalized),
        };
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) status.Write(writer);
        return Encoding.UTF8.GetString(json.WrittenSpan);
    }
}
