using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the receivers of alerts and heartbeats.</summary>
internal sealed class WebhookConfigParser(SettingValues values)
{
    private const int UrlsMax = 16;

    /// <param name="service">Name of the service, if it is known already.</param>
    public WebhookSettings Parse(IEnumerable<ChainConfig> chains, string? service)
    {
        Uri? heartbeat = values.Get(Settings.AlertsHeartbeat, static t => Read(t, "This"));
        Uri? page = values.Get(Settings.AlertsPage, static t => Read(t, "This"));
        if (!values.Has(Settings.AlertsWebhook)) return new WebhookSettings { Heartbeat = heartbeat };
        List<Uri> urls = values.Get(Settings.AlertsWebhook, static t => Read(t, "One"));
        if (urls.Count > UrlsMax) values.AddError(Settings.AlertsWebhook, $"{urls.Count} URLs exceed the limit of {UrlsMax}.");
        return new WebhookSettings
        {
            Urls = urls,
            Heartbeat = heartbeat,
            Page = page,
            Service = service ?? new ClusterConfigParser(values).Service,
            Chains = chains.DistinctBy(static c => c.Spec.ChainId).ToDictionary(static c => c.Spec.ChainId, static c => c.Name),
        };
    }

    /// <summary>Parses a URL. The error omits it because webhook URLs are secrets.</summary>
    private static Uri Read(string text, string which) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" ? url : throw new UsageException(
            $"{which} is not an http or https URL. In a user name or password, write %23 for # and %2F for /.");
}
