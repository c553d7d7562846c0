using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Grains.Documents;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Persisted state of the health monitor grain.</summary>
internal sealed partial class HealthMonitorDocument : IDocument
{
    private bool _hasChanges;

    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => HealthDocumentJson.Default.HealthMonitorDocument;

    /// <summary>Incidents of the last week, the oldest first.</summary>
    public List<Incident> Incidents { get; set; } = [];

    /// <summary>End times of the incidents within their resolve delay, by ID, so that a restart does not move them.</summary>
    public Dictionary<long, DateTimeOffset> Cleared { get; set; } = [];

    /// <summary>The findings that have no incident yet.</summary>
    public PendingFinding[] Pending { get; set; } = [];

    /// <summary>The faults that are suspected, whether or not they have a finding yet.</summary>
    public Suspicion[] Suspicions { get; set; } = [];

    /// <summary>The recent write failures of the silo that hosts the grain.</summary>
    public WriteInterruption[] WriteInterruptions { get; set; } = [];

    /// <summary>The trusted sources whose derivation does not keep up with L1.</summary>
    public Dictionary<string, DerivationState> SourceDerivations { get; set; } = [];

    /// <summary>The nodes, sources and backfills that are far behind, and have made no progress recently.</summary>
    [JsonPropertyName("NodeLags")] public ProgressMark[] Progress { get; set; } = [];

    /// <summary>Ids of the incidents whose alerts are suppressed because the other instance of the HA pair sends them.</summary>
    public long[] Held { get; set; } = [];

    /// <summary>Ids of the resolved incidents whose resolution some receiver has not accepted yet.</summary>
    public long[] Undelivered { get; set; } = [];

    /// <summary>For each receiver, by a hash of its URL: the ids in <see cref="Undelivered"/> that it does not need.</summary>
    public Dictionary<string, long[]> Accepted { get; set; } = [];

    /// <summary>The observed progress of the safe and finalized heads, by chain ID.</summary>
    public Dictionary<ulong, HeadProgress> HeadProgress { get; set; } = [];

    /// <summary>The chains of which a replica has ever passed its health check.</summary>
    public List<ulong> ServedChains { get; set; } = [];

    /// <inheritdoc cref="MaintenanceTracker.SettledPods"/>
    public Dictionary<string, string>? SettledPods { get; set; }

    /// <inheritdoc cref="ProbeHistory"/>
    public ProbeHistory Probes { get; set; } = new([], []);

    /// <summary>The last assigned incident id.</summary>
    public long LastId { get; set; }

    public long Epoch { get; set; }

    public void MarkChanged() => _hasChanges = true;

    /// <summary>Returns true if a change that needs a write was marked since the last call.</summary>
    public bool TakeChanges() => Interlocked.Exchange(ref _hasChanges, false);

    /// <summary>
    /// Masks secrets in incidents that version 0.1.0 stored. It reported a secret that was pasted in place of its file as a
    /// missing file, and the configuration may no longer contain that secret.
    /// </summary>
    /// <returns>True if an incident changed.</returns>
    public bool MaskSecrets()
    {
        List<Incident> stored = Incidents;
        Incidents = stored.ConvertAll(
            static i => i with { Text = PastedSecret().Replace(Redactor.Redact(i.Text), Redactor.Mask) });
        return !Incidents.SequenceEqual(stored);
    }

    /// <summary>Matches a long file name without an extension, one that the length limit cut off, and PEM data.</summary>
    [GeneratedRegex(@"(?<=/)(?:[\w+=-]{16,}(?= does not exist)|[\w+=-]+(?=[ a-z]{0,15}…$))"
        + @"|-----BEGIN[\s\S]*?(?:-----END[^-]*-----|$)")]
    private static partial Regex PastedSecret();
}
