using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Ranges;

/// <summary>Request to sync a range of blocks.</summary>
/// <param name="Last">Highest height, inclusive; <see cref="ToHead"/> for the latest trusted block.</param>
/// <param name="Anchor">The block that the caller trusts; null to use the chain's own anchors.</param>
/// <param name="AnchorRank">
/// Rank that the caller may claim for the anchor: "caller" unless the caller is an administrator.
/// </param>
/// <param name="LowerLink">The block to which the range must attach, or null.</param>
/// <param name="Priority">Higher is more urgent; 0 is normal.</param>
/// <param name="PreferredPeer">
/// Base58 id of the peer to try first for every request, or null. Other peers are used if it fails.
/// </param>
/// <param name="Deadline">When the range ends, complete or not; null for never.</param>
/// <param name="AnyPriority">True if the caller specified no priority. Its previous one, if any, then remains.</param>
/// <param name="Purpose">
/// Purpose of an internal range; null for a user-requested range. Each purpose has one range: a new request cancels the previous
/// one.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.range-post")]
public sealed record RangePost(
    [property: Id(0)] ulong First,
    [property: Id(1)] ulong Last,
    [property: Id(2)] BlockId? Anchor,
    [property: Id(3)] TrustRank AnchorRank,
    [property: Id(4)] BlockId? LowerLink,
    [property: Id(5)] int Priority,
    [property: Id(6)] string? PreferredPeer = null,
    [property: Id(7)] DateTimeOffset? Deadline = null,
    [property: Id(8)] bool AnyPriority = false,
    [property: Id(9)] string? Purpose = null)
{
    /// <summary>
    /// Value of <see cref="Last"/> that selects the chain's latest trusted block, or the anchor if one is given.
    /// </summary>
    public const ulong ToHead = ulong.MaxValue;

    /// <summary>
    /// Name of the caller's token, which becomes an owner of the range. Empty for callers without one, who are one owner. Null if
    /// OpSync posts the range itself.
    /// </summary>
    [Id(10)] public string? Caller { get; init; }

    /// <summary>True if a trusted source has confirmed the anchor. The range then replaces blocks of a caller's rank.</summary>
    [Id(20)] public bool IsConfirmed { get; init; }

    /// <summary>True if the caller has the scope admin.</summary>
    [Id(40)] public bool IsAdministrator { get; init; }

    /// <summary>The kind of range, which follows from its purpose.</summary>
    public RangeKind Kind => RangePurpose.KindOf(Purpose);
}
