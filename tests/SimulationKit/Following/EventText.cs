using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Following;

/// <summary>Formats blocks compactly for traces.</summary>
internal static class EventText
{
    internal static string Of(BlockId? block) => block is { } b ? $"{b.Number}:{Of(b.Hash)}" : "-";

    internal static string Of(Hash32 hash) => hash.ToString()[2..6];
}
