using System.Collections.Frozen;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>The only JSON-RPC methods that <see cref="NodeRpc"/> sends to a node that OpSync must not change.</summary>
internal static class ReadOnlyMethods
{
    private static readonly FrozenSet<string> Names = FrozenSet.Create(
        StringComparer.Ordinal,
        "admin_nodeInfo",
        "base_upgradeReadiness",
        "engine_exchangeCapabilities",
        "engine_getClientVersionV1",
        "eth_blockNumber",
        "eth_chainId",
        "eth_config",
        "eth_getBlockByHash",
        "eth_getBlockByNumber",
        "eth_syncing",
        "opp2p_peers",
        "opp2p_self",
        "optimism_outputAtBlock",
        "optimism_rollupConfig",
        "optimism_syncStatus",
        "optimism_version",
        "supernode_syncStatus",
        "web3_clientVersion");

    public static bool Contains(string? method) => method is not null && Names.Contains(method);
}
