using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Http;

namespace OpSync.Cli.Sidecar;

/// <summary>Polls the values that the replica's op-node would report: heads from the client, the rest from a gateway.</summary>
internal sealed class OpNodeView(LocalClient client, SidecarGateways gateways)
{
    /// <summary>The error code for a block tag that is not set yet (execution-apis).</summary>
    private const long UnknownBlock = -39001;

    /// <summary>In ascending order, so that no head is above the next one if the client advances between the calls.</summary>
    private static readonly string[] Tags = ["finalized", "safe", "latest"];

    private volatile L2BlockRef[] _heads = [];
    private volatile ChainValues _chain = new(null, null, null);

    public static string Version { get; } = $"v{ServiceConfig.Version}-opsync-sidecar";

    /// <summary>The last known rollup config; null if no gateway has responded yet.</summary>
    public JsonElement? RollupConfig => _chain.RollupConfig;

    /// <summary>OpSync's peer statistics; null while no gateway responds.</summary>
    public JsonElement? PeerStats => _chain.PeerStats;

    /// <summary>
    /// Returns the sync status, in which unknown blocks are zero, as in op-node. The L1 blocks are the last known ones, and
    /// callers recognize an outage by their timestamps.
    /// </summary>
    public SyncStatus GetStatus()
    {
        SyncStatus? chain = _chain.Status;
        L2BlockRef[] heads = _heads;
        L2BlockRef finalized = heads.ElementAtOrDefault(0);
        L2BlockRef safe = heads.ElementAtOrDefault(1);
        L2BlockRef latest = heads.ElementAtOrDefault(2);
        return new SyncStatus
        {
            CurrentL1 = chain?.CurrentL1 ?? default,
            CurrentL1Finalized = chain?.CurrentL1Finalized ?? default,
            HeadL1 = chain?.HeadL1 ?? default,
            SafeL1 = chain?.SafeL1 ?? default,
            FinalizedL1 = chain?.FinalizedL1 ?? default,
            UnsafeL2 = latest,
            CrossUnsafeL2 = latest,
            SafeL2 = safe,
            LocalSafeL2 = safe,
            PendingSafeL2 = safe,
            FinalizedL2 = finalized,
        };
    }

    public async Task PollClientAsync(CancellationToken cancellationToken)
    {
        L2BlockRef[] heads = new L2BlockRef[Tags.Length];
        foreach ((int i, string tag) in Tags.Index())
        {
            (L2BlockRef block, CallProblem? problem) = await client.ReadHeadAsync(tag, cancellationToken);
            if (problem is { Fault: CallFault.NotFound } or { Code: UnknownBlock }) continue;
            if (problem is not null)
            {
                _heads = [];
                return;
            }

            heads[i] = await AddOriginAsync(block, cancellationToken);
        }

        _heads = heads;
    }

    public async Task PollGatewaysAsync(CancellationToken cancellationToken)
    {
        if (await client.FindChainIdAsync(cancellationToken) is not { } id) return;
        Task<JsonElement?> config = gateways.CallAsync(id, "optimism_rollupConfig", "[]", cancellationToken);
        Task<JsonElement?> peers = gateways.CallAsync(id, "opp2p_peerStats", "[]", cancellationToken);
        SyncStatus? status = null;
        if (await gateways.CallAsync(id, "optimism_syncStatus", "[]", cancellationToken) is { } json)
            _ = SyncStatus.Read(json, out status);
        _chain = new ChainValues(status ?? _chain.Status, await config ?? _chain.RollupConfig, await peers);
    }

    private async Task<L2BlockRef> AddOriginAsync(L2BlockRef block, CancellationToken cancellationToken)
    {
        if (Array.Find(_heads, h => h.Id == block.Id) is { L1Origin: not null } known) return known;

        // The genesis block has no transactions.
        JsonElement genesis = RollupConfig?.Member("genesis") ?? default;
        if (ReadId(genesis.Member("l2")) == block.Id) return block with { L1Origin = ReadId(genesis.Member("l1")) };
        return await client.AddOriginAsync(block, cancellationToken);
    }

    private static BlockId? ReadId(JsonElement json) =>
        json.Member("number").Number() is { } number && Hash32.TryParse(json.Member("hash").Text(), out Hash32 hash)
            ? new BlockId(number, hash)
            : null;

    private sealed record ChainValues(SyncStatus? Status, JsonElement? RollupConfig, JsonElement? PeerStats);
}
