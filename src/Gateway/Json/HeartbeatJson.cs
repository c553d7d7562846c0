using System.Text.Json.Serialization;

namespace OpSync.Gateway.Json;

/// <summary>The <c>heartbeat</c> event. Every item that it does not list was read in the last 5 s.</summary>
/// <param name="At">When the gateway created it.</param>
/// <param name="Problem">The gateway's explanation of an outage or of the stale items; null if there is neither.</param>
/// <param name="Stale">The items whose latest event is not current.</param>
internal sealed record HeartbeatJson(DateTimeOffset At, string? Problem, StaleItemJson[] Stale)
{
    /// <summary>True if the gateway belongs to a cluster. The health status shows that only while a silo responds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public bool Cluster { get; init; }
}

/// <summary>An item that the gateway cannot read at present.</summary>
/// <param name="Kind">The type of its events, or <c>nodes</c> for the list of nodes.</param>
/// <param name="Id">Its ID, as in <see cref="GoneJson"/>.</param>
/// <param name="AgeSeconds">Time since it was last read; null if that is unknown.</param>
internal sealed record StaleItemJson(string Kind, string Id, long? AgeSeconds)
{
    /// <summary>Creates the entry from a key of the event log.</summary>
    public static StaleItemJson Of(string key, TimeSpan? age)
    {
        GoneJson item = GoneJson.Of(key);
        return new StaleItemJson(item.Kind, item.Id, (long?)age?.TotalSeconds);
    }
}
