namespace OpSync.Sync.Chains;

/// <summary>Tracks the callers that share an open range, authorizes their commands, and derives its priority.</summary>
internal static class RangeOwners
{
    /// <summary>Maximum number of owners of a range, including withdrawn ones. A further caller gets a separate range.</summary>
    private const int OwnersMax = 256;

    /// <summary>The owner for OpSync itself, and for a caller that was not recorded. No token can have its name.</summary>
    private const string Service = "OpSync itself, or an unrecorded caller (longer than the 64 characters of a token name)";

    /// <summary>Returns the result that a command for an open range must have.</summary>
    public static RangeCommandResult Authorize(OpenRange range, CallerCommand command)
    {
        if (range.Rules.Owner == RangeOwnership.Streams) return RangeCommandResult.Forbidden;
        if (command.IsForced) return command.IsAdministrator ? RangeCommandResult.Done : RangeCommandResult.Forbidden;

        // A withdrawn owner may repeat its cancellation, which must not end the range even if it is an administrator.
        bool isWithdrawal = command.Action == RangeAction.Cancel && Includes(range, command.Caller);
        if (isWithdrawal && IsNeededByOthers(range, command.Caller)) return RangeCommandResult.Withdrawn;
        if (!isWithdrawal && !command.IsAdministrator && !IsOwner(range, command.Caller)) return RangeCommandResult.Forbidden;

        // A cancellation would end the pause too, because the owner could then post the range again.
        if (range.IsPausedByAdministrator && !command.IsAdministrator && command.Action != RangeAction.Pause)
            return RangeCommandResult.PausedByAdministrator;
        bool isShared = range.Owners?.Count(static o => !o.HasWithdrawn) > 1;
        return isShared && command.Action != RangeAction.Resume ? RangeCommandResult.Shared : RangeCommandResult.Done;
    }

    /// <summary>Returns true if the caller has posted the range, and has not withdrawn.</summary>
    public static bool IsOwner(OpenRange range, string caller) => Find(range, caller) is { HasWithdrawn: false };

    /// <summary>Counts the ranges that a caller owns. A shared range counts for each of its owners.</summary>
    public static int CountOwned(IEnumerable<OpenRange> ranges, string? caller) =>
        ranges.Count(r => IsOwner(r, caller ?? Service));

    /// <summary>Returns a caller as the subject of a sentence.</summary>
    public static string Describe(string? caller) => caller switch
    {
        null => "OpSync",
        "" => "The caller without a token",
        _ => $"The token '{caller}'",
    };

    /// <summary>Returns true if a post would fetch heights that an administrator has paused for its caller.</summary>
    public static bool Circumvents(RangeRequest post, OpenRange range) =>
        post is { Kind: RangeKind.Posted, IsAdministrator: false, Caller: { } caller } && range.IsPausedByAdministrator
        && !IsAbandoned(range) && Includes(range, caller) && range.Heights.Overlaps(post.Target.Range);

    /// <summary>Returns the owner with the highest priority, whose share of each peer the range uses.</summary>
    public static string FindMostUrgent(OpenRange range) =>
        range.Owners?.Where(static o => !o.HasWithdrawn).MaxBy(static o => o.Priority)?.Name ?? Service;

    /// <summary>Returns the names of the recorded callers that have not withdrawn; null if no owner is left.</summary>
    public static string[]? ListCallers(OpenRange range)
    {
        string[] names = [.. (range.Owners ?? []).Where(static o => !o.HasWithdrawn).Select(static o => o.Name)];
        return names.Length > 0 ? [.. names.Except([Service]).Order(StringComparer.Ordinal)] : null;
    }

    /// <summary>Returns true if the caller quota applies to a range, because no administrator needs it.</summary>
    public static bool IsUnderQuota(OpenRange range) => range.Owners is { } owners
        && owners.Exists(static o => o.IsUnderQuota) && owners.TrueForAll(static o => o.IsUnderQuota || o.HasWithdrawn);

    /// <summary>Exempts a chunk from the caller quota, because an administrator's stream needs it.</summary>
    public static void Exempt(OpenRange range) =>
        range.Owners = range.Owners?.ConvertAll(static o => o with { IsUnderQuota = false });

    /// <summary>Returns true if all owners have withdrawn, so the range must be canceled.</summary>
    public static bool IsAbandoned(OpenRange range) =>
        range.Owners?.TrueForAll(static o => o.HasWithdrawn) == true;

    /// <summary>Returns true if an owner paused the range before another one joined it.</summary>
    public static bool MustResume(OpenRange range) =>
        range is { IsPaused: true, PausedBy: { } owner } && IsNeededByOthers(range, owner);

    /// <summary>Returns true if the caller of a post can share the range.</summary>
    public static bool CanJoin(OpenRange range, RangeRequest post) =>
        !IsAbandoned(range) && (range.Owners is not { Count: >= OwnersMax } || Includes(range, NameOf(post)));

    /// <summary>Adds the caller of a post as an owner, or updates its priority.</summary>
    /// <returns>True if the owners have changed.</returns>
    public static bool Join(OpenRange range, RangeRequest post)
    {
        // If no owners were recorded, posting the range again must not entitle a caller to end it for the one that opened it.
        range.Owners ??= [new RangeOwner(Service, range.Priority)];
        int priority = post.KeepsPriority && Find(range, NameOf(post)) is { HasWithdrawn: false } known
            ? known.Priority : post.Priority;
        return Set(range, new RangeOwner(NameOf(post), priority, IsUnderQuota: post.IsUnderQuota));
    }

    /// <summary>Withdraws an owner.</summary>
    public static void Withdraw(OpenRange range, string caller) =>
        Set(range, new RangeOwner(caller, 0, HasWithdrawn: true));

    /// <summary>Withdraws every owner.</summary>
    public static void WithdrawAll(OpenRange range) =>
        range.Owners = range.Owners?.ConvertAll(static o => o with { HasWithdrawn = true });

    /// <summary>Returns true if the caller has posted the range, even if it has withdrawn since.</summary>
    private static bool Includes(OpenRange range, string caller) => Find(range, caller) is not null;

    /// <summary>Returns true if an owner other than the caller still needs the range.</summary>
    private static bool IsNeededByOthers(OpenRange range, string caller) =>
        range.Owners?.Exists(o => !o.HasWithdrawn && o.Name != caller) == true;

    private static bool Set(OpenRange range, RangeOwner owner)
    {
        range.Owners ??= [];
        if (range.Owners.Contains(owner)) return false;
        range.Owners.RemoveAll(o => o.Name == owner.Name);
        range.Owners.Add(owner);
        range.Priority = range.Owners.Where(static o => !o.HasWithdrawn).Max(static o => (int?)o.Priority) ?? range.Priority;
        return true;
    }

    private static RangeOwner? Find(OpenRange range, string caller) =>
        range.Owners?.Find(o => o.Name == caller);

    private static string NameOf(RangeRequest post) => post.Caller ?? Service;
}
