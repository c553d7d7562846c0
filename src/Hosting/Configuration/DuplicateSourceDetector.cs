namespace OpSync.Hosting.Configuration;

/// <summary>Finds trusted sources that speak with one voice: two names of one op-node, or two URLs of one provider. They have one
/// vote together, or it could outvote others when it goes astray.</summary>
internal static class DuplicateSourceDetector
{
    /// <summary>Names are looked up at the start. One that takes longer has a voice of its own.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Whoever has a URL below these does not run the node behind it.</summary>
    private static readonly string[] Providers =
    [
        "alchemy.com", "ankr.com", "base.org", "blastapi.io", "blockpi.network", "chainnodes.org", "chainstack.com", "drpc.org",
        "dwellir.com", "getblock.io", "infura.io", "llamarpc.com", "nodereal.io", "onfinality.io", "optimism.io", "p2pify.com",
        "publicnode.com", "quiknode.pro", "tenderly.co", "1rpc.io",
    ];

    /// <summary>Finds for each source the first one with the same voice; null for the first ones.</summary>
    public static Uri?[] FindOriginals(IReadOnlyList<Uri> sources)
    {
        if (sources.Count < 2) return new Uri?[sources.Count];
        Uri?[] duplicates = Task.Run(() => FindDuplicatesAsync(sources)).GetAwaiter().GetResult();
        return
        [
            .. sources.Select((source, i) => duplicates[i] ?? (ProviderOf(source) is { } provider
                ? sources.Take(i).FirstOrDefault(s => ProviderOf(s) == provider) : null)),
        ];
    }

    /// <summary>At port 80, a proxy may lead to several nodes by their names.</summary>
    private static async Task<Uri?[]> FindDuplicatesAsync(IReadOnlyList<Uri> sources)
    {
        using CancellationTokenSource deadline = new(LookupTimeout);
        try
        {
            return await DuplicateEndpoints.FindAsync(
                sources, static u => u.IsDefaultPort ? null : u, static _ => nameof(DuplicateSourceDetector), deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return new Uri?[sources.Count];
        }
    }

    private static string? ProviderOf(Uri source) => Array.Find(
        Providers, p => source.IdnHost == p || source.IdnHost.EndsWith("." + p, StringComparison.OrdinalIgnoreCase));
}
