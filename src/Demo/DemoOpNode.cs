using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>A stub op-node. Follows the sequencer's store without involving OpSync, and reports heads as if from L1.</summary>
internal sealed class DemoOpNode : IAsyncDisposable
{
    /// <summary>Distance of the safe head from the tip, in blocks.</summary>
    private const ulong SafeDepth = 12;

    /// <summary>Distance of the finalized head from the tip, in blocks.</summary>
    private const ulong FinalizedDepth = 64;

    private readonly ChainSpec _chain;
    private readonly IBlockStore _sequencer;
    private readonly DemoEngine? _client;
    private readonly DemoRpcServer _server;
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(100));
    private readonly Task _following;

    /// <param name="client">The execution client that this op-node drives, or null.</param>
    public DemoOpNode(ChainSpec chain, IBlockStore sequencer, ulong height, DemoEngine? client)
    {
        _chain = chain;
        _sequencer = sequencer;
        _client = client;
        Height = height;
        _server = new DemoRpcServer(HandleAsync);
        _following = FollowAsync();
    }

    public string Url => _server.Url;

    /// <summary>Height of the unsafe head.</summary>
    public ulong Height { get; private set; }

    /// <summary>False while the op-node is stopped: it neither responds nor drives its client.</summary>
    public bool IsUp { get => _server.IsUp; set => _server.IsUp = value; }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _server.DisposeAsync();
    }

    private async Task FollowAsync()
    {
        while (await _timer.WaitForNextTickAsync())
        {
            while (IsUp && await _sequencer.GetAsync(Height + 1, TrustRank.Signed, CancellationToken.None) is { } block)
            {
                _client?.Import(block.Id);
                Height = block.Number;
                _client?.SetDerived((await ReadAsync(Height - SafeDepth)).Id, (await ReadAsync(Height - FinalizedDepth)).Id);
            }
        }
    }

    private async Task<string?> HandleAsync(string method, JsonElement parameters)
    {
        switch (method)
        {
            case "optimism_version": return "\"v1.0.0-stub\"";
            case "optimism_rollupConfig": return Encoding.UTF8.GetString(RollupConfig.Write(_chain));
            case "optimism_syncStatus": return ToJson(await GetStatusAsync());
            case "admin_postUnsafePayload": return "null";   // the block also arrives through the sequencer's store
            case "optimism_outputAtBlock":
                SyncStatus status = await GetStatusAsync();
                L2BlockRef block = await ReadAsync(Convert.ToUInt64(parameters[0].GetString(), 16));
                JsonNode reference = JsonNode.Parse(ToJson(status with { UnsafeL2 = block }))!["unsafe_l2"]!;
                return $"{{\"blockRef\":{reference.ToJsonString()},\"syncStatus\":{ToJson(status)}}}";
            default: return null;
        }
    }

    private async Task<SyncStatus> GetStatusAsync()
    {
        L2BlockRef head = await ReadAsync(Height);
        L2BlockRef safe = await ReadAsync(head.Id.Number - SafeDepth);
        L2BlockRef finalized = await ReadAsync(head.Id.Number - FinalizedDepth);
        return new SyncStatus
        {
            CurrentL1 = OriginOf(safe),   // not above finalized L1, so that the demo shows a finalized head immediately
            HeadL1 = OriginOf(head),
            SafeL1 = OriginOf(safe),
            FinalizedL1 = OriginOf(safe),
            CurrentL1Finalized = OriginOf(safe),
            UnsafeL2 = head,
            CrossUnsafeL2 = head,
            SafeL2 = safe,
            PendingSafeL2 = safe,
            LocalSafeL2 = safe,
            FinalizedL2 = finalized,
        };

        static L1BlockRef OriginOf(L2BlockRef block) => new(block.L1Origin ?? default, default, block.Timestamp);
    }

    /// <summary>Returns the reference of a block; all zero if the block does not exist.</summary>
    private async Task<L2BlockRef> ReadAsync(ulong height)
    {
        if (await _sequencer.GetAsync(height, TrustRank.Signed, CancellationToken.None) is not { } block) return default;
        PayloadResponseReader reader = new(_chain);
        return reader.Read(block.Wire.Span, height, out BlockInfo info) == PayloadFault.None
            && ExecutionPayloadView.Read(reader.Ssz, info.Version, out ExecutionPayloadView payload) == PayloadFault.None
            && L2BlockRef.TryRead(payload, _chain, out L2BlockRef reference)
            ? reference
            : throw new IOException($"The demo sequencer stored an invalid block {height}.");
    }

    private static string ToJson(SyncStatus status)
    {
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) status.Write(writer);
        return Encoding.UTF8.GetString(json.WrittenSpan);
    }
}
