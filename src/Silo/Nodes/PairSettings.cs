namespace OpSync.Silo.Nodes;

/// <summary>Where the second service for the same fleet is. No record: that would print the token.</summary>
public sealed class PairSettings(Uri url, string? token)
{
    /// <summary>Its gateway.</summary>
    public Uri Url => url;

    /// <summary>A token that it takes for changes; null for none.</summary>
    public string? Token => token;
}
