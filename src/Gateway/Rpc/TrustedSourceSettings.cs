namespace OpSync.Gateway.Rpc;

/// <summary>A trusted source of a chain's safe and finalized blocks and L1 references.</summary>
/// <param name="Url">
/// HTTP JSON-RPC endpoint, whose responses are trusted. A user and password in the URL are sent as credentials.
/// </param>
/// <param name="Kind">The kind of node; null to detect it.</param>
public sealed record TrustedSourceSettings(Uri Url, SourceKind? Kind)
{
    /// <summary>Headers sent with each request, for endpoints that require an API key.</summary>
    public IReadOnlyList<(string Name, string Value)> Headers { get; init; } = [];

    /// <summary>URL of an earlier source that this one duplicates and shares a vote with, or null.</summary>
    public string? DuplicateOf { get; init; }
}
