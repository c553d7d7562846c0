namespace OpSync.Model;

/// <summary>What a kind of range may do.</summary>
/// <param name="OpenMax">
/// A new range is refused once this many are open; null for never. Posted and internal ranges are counted separately, so that
/// callers cannot starve internal ranges.
/// </param>
/// <param name="Hold">The hold that keeps its blocks from pruning while it is open.</param>
public sealed record RangeKindRules(RangeOwnership Owner, int? OpenMax, RangeLease Lease, HoldKind Hold, RangeListing Listing)
{
    private static readonly RangeKindRules Posted =
        new(RangeOwnership.Callers, OpenMax: 512, RangeLease.None, HoldKind.PostedRange, RangeListing.Default)
        {
            PerCaller = new CallerRangeLimit(OpenMax: 64, WaivedBelow: 256),
        };

    private static readonly RangeKindRules Chunk =
        new(RangeOwnership.Streams, OpenMax: 512, RangeLease.Streams, HoldKind.Chunk, RangeListing.Streams);

    private static readonly RangeKindRules HeadGap =
        new(RangeOwnership.Service, OpenMax: null, RangeLease.None, HoldKind.OwnRange, RangeListing.Own);

    private static readonly RangeKindRules NodeBackfill =
        new(RangeOwnership.Service, OpenMax: 512, RangeLease.Reposted, HoldKind.OwnRange, RangeListing.Own);

    private static readonly RangeKindRules OnDemand =
        new(RangeOwnership.Service, OpenMax: 512, RangeLease.None, HoldKind.OwnRange, RangeListing.Own);

    /// <summary>The limit of each caller's open ranges on a chain; null if the kind has none.</summary>
    public CallerRangeLimit? PerCaller { get; init; }

    /// <summary>True if callers cause the work. Such a range records its owners, and waits while disk space is low.</summary>
    public bool IsForCaller => Owner != RangeOwnership.Service;

    /// <summary>True if OpSync opens the range, and forgets it after its end.</summary>
    public bool IsInternal => Owner != RangeOwnership.Callers;

    /// <summary>Returns the rules of a kind.</summary>
    public static RangeKindRules Of(RangeKind kind) => kind switch
    {
        RangeKind.Posted => Posted,
        RangeKind.Chunk => Chunk,
        RangeKind.HeadGap => HeadGap,
        RangeKind.NodeBackfill => NodeBackfill,
        RangeKind.OnDemand => OnDemand,
    };
}

/// <summary>Keeps one caller from taking all the ranges of a chain.</summary>
/// <param name="OpenMax">A caller's new range is refused once it owns this many open ones.</param>
/// <param name="WaivedBelow">The limit does not apply while the chain has fewer open ranges, because nobody lacks one.</param>
public sealed record CallerRangeLimit(int OpenMax, int WaivedBelow);

/// <summary>The owner of a range.</summary>
public enum RangeOwnership
{
    /// <summary>The callers that posted it. They may pause and cancel it.</summary>
    Callers,

    /// <summary>The streams that need it. It counts for the caller that needed it first, and accepts no commands.</summary>
    Streams,

    /// <summary>OpSync itself. Only an administrator may pause or cancel it.</summary>
    Service,
}

/// <summary>What keeps an incomplete range open.</summary>
public enum RangeLease
{
    /// <summary>It stays open until it is canceled or replaced, or its deadline passes.</summary>
    None,

    /// <summary>Its owner posts it again regularly. A node that was removed or restored from a snapshot does not.</summary>
    Reposted,

    /// <summary>The lease of a stream that needs it.</summary>
    Streams,
}

/// <summary>Where the API lists a range.</summary>
public enum RangeListing
{
    /// <summary>In the list of ranges, also after its end.</summary>
    Default,

    /// <summary>In the list of OpSync's own ranges.</summary>
    Own,

    /// <summary>In no list. The status of the streams that wait for it describes it.</summary>
    Streams,
}
