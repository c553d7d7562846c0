namespace OpSync.Silo.Hosting;

/// <summary>Address of the other instance of the HA pair. Not a record, because a record would print the token.</summary>
public sealed class PairSettings(Uri url, string? token)
{
    /// <summary>URL of the other instance's gateway.</summary>
    public Uri Url => url;

    /// <summary>A token with write access to the other instance, or null.</summary>
    public string? Token => token;
}
