namespace OpSync.Silo.Hosting;

/// <summary>Webhook receivers for incident notifications.</summary>
public sealed record WebhookSettings
{
    /// <summary>URLs that incidents are posted to. Everything after the host may be secret and is never displayed.</summary>
    public IReadOnlyList<Uri> Urls { get; init; } = [];

    /// <summary>URL that is called every minute while the service is working, or null. Also secret.</summary>
    public Uri? Heartbeat { get; init; }

    /// <summary>Public URL of the dashboard, appended to notifications; null for none.</summary>
    public Uri? Page { get; init; }

    /// <summary>Name of this instance, for receivers that serve several.</summary>
    public string Service { get; init; } = "opsync";

    /// <summary>Names of the chains, by id.</summary>
    public IReadOnlyDictionary<ulong, string> Chains { get; init; } = new Dictionary<ulong, string>();
}
