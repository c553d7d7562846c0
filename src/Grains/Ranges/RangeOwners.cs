using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Tracks the callers that share an open range, and derives its priority from theirs.</summary>
internal static class RangeOwners
{
    /// <summary>Maximum number of owners of a range, including withdrawn ones. A further caller gets a separate range.</summary>
    private const int OwnersMax = 256;

    /// <summary>Returns true if all owners have withdrawn, so the range must be canceled.</summary>
    public static bool IsAbandoned(ChainDocument.OpenRange range) =>
        range.Owners?.TrueForAll(static o => o.HasWithdrawn) == true;

    /// <summary>Returns true if the caller has posted the range, even if it has withdrawn since.</summary>
    public static bool Includes(ChainDocument.OpenRange range, string caller) => Find(range, caller) is not null;

    /// <summary>Returns true if an owner other than the caller still needs the range.</summary>
    public static bool IsNeededByOthers(ChainDocument.OpenRange range, string caller) =>
        range.Owners?.Exists(o => !o.HasWithdrawn && o.Name != caller) == true;

    /// <summary>Returns true if an owner paused the range before another one joined it.</summary>
    public static bool MustResume(ChainDocument.OpenRange range) =>
        range is { Paused: true, PausedBy: { } owner } && IsNeededByOthers(range, owner);

    /// <summary>Returns true if the caller of a post can share the range.</summary>
    public static bool CanJoin(ChainDocument.OpenRange range, RangePost post) =>
        !IsAbandoned(range) && (range.Owners is not { Count: >= OwnersMax } || Includes(range, NameOf(post)));

    /// <summary>Adds the caller of a post as an owner, or updates its priority.</summary>
    /// <returns>True if the owners have changed.</returns>
    public static bool Join(ChainDocument.OpenRange range, RangePost post)
    {
        ChainDocument.RangeOwner? known = Find(range, NameOf(post));

        // If no owners were recorded, the caller may be repeating its own post.
        int? previous = range.Owners is null ? range.Priority : null;
        if (known is { HasWithdrawn: false }) previous = known.Priority;
        int priority = post.AnyPriority ? previous ?? post.Priority : post.Priority;
        return Set(range, new ChainDocument.RangeOwner(NameOf(post), priority));
    }

    /// <summary>Withdraws an owner.</summary>
    public static void Withdraw(ChainDocument.OpenRange range, string caller) =>
        Set(range, new ChainDocument.RangeOwner(caller, 0, HasWithdrawn: true));

    private static bool Set(ChainDocument.OpenRange range, ChainDocument.RangeOwner owner)
    {
        range.Owners ??= [];
        if (range.Owners.Contains(owner)) return false;
        range.Owners.RemoveAll(o => o.Name == owner.Name);
        range.Owners.Add(owner);
        range.Priority = range.Owners.Where(static o => !o.HasWithdrawn).Max(static o => (int?)o.Priority) ?? range.Priority;
        return true;
    }

    private static ChainDocument.RangeOwner? Find(ChainDocument.OpenRange range, string caller) =>
        range.Owners?.Find(o => o.Name == caller);

    private static string NameOf(RangePost post) => post.Caller ?? "";
}
