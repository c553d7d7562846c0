namespace OpSync.Hosting.Configuration;

/// <summary>
/// Detects duplicate trusted sources: two names for one op-node, or two URLs of one provider. Duplicates share one vote, so that
/// a single faulty source cannot outvote the others.
/// </summary>
internal static class DuplicateSourceDetector
{
    /// <summary>
    /// Timeout for DNS lookups at startup. A duplicate that resolves later only lacks the warning, because each poll also reports
    /// the source's address.
    /// </summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Domains of hosted RPC providers, whose nodes the operator does not run.</summary>
    private static readonly string[] Providers =
    [
        "alchemy.com", "ankr.com", "base.org", "blastapi.io", "blockpi.network", "chainnodes.org", "chainstack.com", "drpc.org",
        "dwellir.com", "getblock.io", "infura.io", "llamarpc.com", "nodereal.io", "onfinality.io", "optimism.io", "p2pify.com",
        "publicnode.com", "quiknode.pro", "tenderly.co", "1rpc.io",
    ];

    /// <summary>Returns for each source the earlier source that it duplicates, or null.</summary>
    public static Uri?[] FindOriginals(IReadOnlyList<Uri> sources, TimeProvider time)
    {
        if (sources.Count < 2) return new Uri?[sources.Count];
        Uri?[] duplicates = Task.Run(() => FindDuplicatesAsync(sources, time)).GetAwaiter().GetResult();
        string[] keys = [.. sources.Select((s, i) => duplicates[i] ?? s).Select(static s => ProviderOf(s) ?? AddressOf(s))];
        return [.. keys.Select((key, i) => Array.IndexOf(keys, key) is var first && first < i ? sources[first] : null)];
    }

    /// <summary>
    /// Finds sources with the same address. Default ports are skipped, because a proxy there may route to several nodes by host
    /// name.
    /// </summary>
    private static async Task<Uri?[]> FindDuplicatesAsync(IReadOnlyList<Uri> sources, TimeProvider time)
    {
        using CancellationTokenSource deadline = new(LookupTimeout, time);
        try
        {
            return await DuplicateEndpoints.FindAsync(
                sources, static u => u.IsDefaultPort ? null : new Uri(AddressOf(u)), static _ => nameof(DuplicateSourceDetector),
                deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return new Uri?[sources.Count];
        }
    }

    /// <summary>Omits the credentials and the query, which usually hold an API key and select no other node.</summary>
    private static string AddressOf(Uri source) =>
        source.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);

    private static string? ProviderOf(Uri source) => Array.Find(
        Providers, p => source.IdnHost == p || source.IdnHost.EndsWith("." + p, StringComparison.OrdinalIgnoreCase));
}
