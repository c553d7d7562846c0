using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <summary>Notices about methods that an RPC endpoint or L1 rejects. Blocks arrive without them.</summary>
/// <param name="prober">The prober that has probed the servers.</param>
internal sealed class MethodAdvice(ServiceConfig config, NodeProber prober)
{
    /// <summary>Optional features, and the methods of which each needs one.</summary>
    private static readonly (string Feature, string[] Methods)[] EndpointFeatures =
    [
        ("transactions by hash", ["eth_getTransactionByHash"]),
        ("receipts and logs", ["eth_getBlockReceipts", "eth_getTransactionReceipt"]),
        ("state queries", ["eth_getProof"]),
    ];

    public async Task<IEnumerable<CheckResult>> RunAsync(CheckDeadline deadline, CancellationToken cancellationToken)
    {
        var endpoints =
            from endpoint in config.Chains.SelectMany(static c => c.Endpoints)
            select CheckAsync(
                $"methods of endpoint {endpoint.Address}", endpoint.Url, EndpointFeatures,
                "If callers of OpSync's JSON-RPC need that, allow the methods, or replace the endpoint.");
        var l1 =
            from chain in config.Chains
            where chain.Following is { L1: not null, SystemConfig: not null }
            select CheckAsync(
                $"methods of the L1 of {chain.Name}", chain.Following.L1!, [("the signer", ["eth_getStorageAt"])],
                "Allow the method, or gossip is rejected once the sequencer rotates its key.");
        return (await Task.WhenAll(endpoints.Concat(l1))).SelectMany(static results => results);

        Task<IEnumerable<CheckResult>> CheckAsync(string about, Uri url, (string, string[])[] features, string advice) =>
            deadline.RunManyAsync(about, async () =>
            {
                string missing = string.Join(", ", await FindMissingAsync(url, features, cancellationToken));
                return missing.Length == 0 ? [] : [new(about, Severity.Notice, $"The server rejects {missing}.", advice)];
            });
    }

    private async Task<List<string>> FindMissingAsync(Uri url, (string, string[])[] features, CancellationToken cancellationToken)
    {
        // An observed client must receive only the documented methods.
        bool isObserved = config.Nodes.Values.Any(n => n.IsReadOnly && new Uri(n.Rpc ?? n.Url) == url);
        if (isObserved || prober.Results.GetValueOrDefault(url) is not { Kind: ProbedNodeKind.Execution }) return [];

        List<string> missing = [];
        foreach ((string feature, string[] methods) in features)
        {
            bool[] lacks = await Task.WhenAll(methods.Select(m => prober.LacksMethodAsync(url, m, cancellationToken)));
            if (!lacks.Contains(false)) missing.Add($"{string.Join(" and ", methods)} (for {feature})");
        }

        return missing;
    }
}
