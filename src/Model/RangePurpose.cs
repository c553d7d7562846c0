using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>Builds and classifies the purposes of internal ranges. They are stored, so the prefixes must not change.</summary>
public static class RangePurpose
{
    private const string Head = "head/";
    private const string Node = "node/";
    private const string Chunk = Node + "stream/";

    /// <summary>Returns the purpose of a <see cref="RangeKind.HeadGap"/>.</summary>
    public static string ForHead(string gap) => Head + gap;

    /// <summary>Returns the purpose of a <see cref="RangeKind.NodeBackfill"/>.</summary>
    public static string ForNode(string name) => Node + name;

    /// <summary>Returns the purpose of a <see cref="RangeKind.Chunk"/>.</summary>
    public static string ForChunk(BlockRange heights, BlockId? sourceAnchor) => $"{Chunk}{heights}/{sourceAnchor?.Hash}";

    /// <summary>Returns the kind of a range with this purpose.</summary>
    public static RangeKind KindOf(string? purpose) => purpose switch
    {
        null => RangeKind.Posted,
        _ when purpose.StartsWith(Chunk, StringComparison.Ordinal) => RangeKind.Chunk,
        _ when purpose.StartsWith(Node, StringComparison.Ordinal) => RangeKind.NodeBackfill,
        _ when purpose.StartsWith(Head, StringComparison.Ordinal) => RangeKind.HeadGap,
        _ => RangeKind.OnDemand,
    };
}
