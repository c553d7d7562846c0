namespace OpSync.Gateway.Telemetry;

/// <summary>Labels that identify a chain in metrics.</summary>
internal static class ChainLabels
{
    /// <summary>
    /// Returns the chain's name and ID labels, and an optional third label. Silos know only the ID and use the same label for it.
    /// </summary>
    public static KeyValuePair<string, object?>[] Of(ulong id, string name, string? label = null, string? value = null) =>
        label is null ? [new("chain", name), new("chain_id", (long)id)]
            : [new("chain", name), new("chain_id", (long)id), new(label, value)];
}
