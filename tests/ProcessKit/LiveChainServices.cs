namespace OpSync.ProcessKit;

/// <summary>Starts services for a <see cref="LiveChain"/>.</summary>
internal static class LiveChainServices
{
    /// <summary>Starts a service that gets new blocks from the op-node's gossip, and old ones from its client's RPC.</summary>
    public static Task<Service> FollowAsync(this LiveChain chain, string dataDir, params string[] arguments) =>
        Service.StartAsync(
        [
            "--rollup", chain.Rollup, "--peer", chain.OpNode.Address, "--signer", chain.OpNode.Signer,
            "--endpoint", $"{chain.Rpc.Url}", "--data-dir", dataDir, .. arguments,
        ]);
}
