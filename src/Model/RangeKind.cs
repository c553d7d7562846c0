namespace OpSync.Model;

/// <summary>The reason why a range is open. <see cref="RangeKindRules"/> says what each kind may do.</summary>
public enum RangeKind : byte
{
    /// <summary>A caller or a target has requested the range.</summary>
    Posted = 0,

    /// <summary>Streams need the blocks.</summary>
    Chunk = 1,

    /// <summary>Fork choice or finality needs the blocks.</summary>
    HeadGap = 2,

    /// <summary>A node of the fleet is behind the stored blocks.</summary>
    NodeBackfill = 3,

    /// <summary>A request to a gateway needs one block.</summary>
    OnDemand = 4,
}

/// <summary>Gives access to the rules of a <see cref="RangeKind"/>.</summary>
public static class RangeKindExtensions
{
    extension(RangeKind kind)
    {
        /// <summary>What this kind of range may do.</summary>
        public RangeKindRules Rules => RangeKindRules.Of(kind);
    }
}
