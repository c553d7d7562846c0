using System.Collections.Frozen;
using System.Globalization;

namespace OpSync.Silo.Cluster;

/// <summary>Identifies the grains that belong to one chain.</summary>
public static class ChainGrains
{
    private static readonly GrainType BlockType = GrainType.Create("block");
    private static readonly GrainType RangeType = GrainType.Create("syncrange");

    private static readonly FrozenSet<GrainType> KeyedByChain =
        ((string[])["chain", "heads", "history", "receiptkeeper", "statesync", "storekeeper", "syncmanager"])
        .Select(static name => GrainType.Create(name)).ToFrozenSet();

    /// <summary>Returns the chain in a grain's key; null for a grain whose key has none, such as a node or a peer.</summary>
    public static ulong? ChainOf(GrainId grain)
    {
        if (KeyedByChain.Contains(grain.Type)) return grain.TryGetIntegerKey(out long key, out _) ? unchecked((ulong)key) : null;
        if (grain.Type == BlockType) return grain.TryGetIntegerKey(out _, out string? chain) ? Parse(chain) : null;
        return grain.Type == RangeType ? Parse($"{grain.Key}".Split('/')[0]) : null;
    }

    private static ulong? Parse(string? text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id) ? id : null;
}
