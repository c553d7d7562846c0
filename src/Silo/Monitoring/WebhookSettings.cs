namespace OpSync.Silo.Monitoring;

/// <summary>Who hears of incidents over HTTP.</summary>
public sealed record WebhookSettings
{
    /// <summary>Where incidents are posted. What follows the host may be a secret, and is shown nowhere.</summary>
    public IReadOnlyList<Uri> Urls { get; init; } = [];

    /// <summary>What is called each minute while the service does its work; null for nothing. A secret too.</summary>
    public Uri? Heartbeat { get; init; }

    /// <summary>The page as people reach it: notes end with this link; null for none.</summary>
    public Uri? Page { get; init; }

    /// <summary>Name of this service, for receivers that hear of several.</summary>
    public string Service { get; init; } = "opsync";

    /// <summary>Names of the chains, by id.</summary>
    public IReadOnlyDictionary<ulong, string> Chains { get; init; } = new Dictionary<ulong, string>();
}
