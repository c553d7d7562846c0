using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The immutable inputs of fork choice: signed blocks, client results and previous decisions.</summary>
internal sealed record ForkChoiceStore
{
    private const int SignedMax = 32;
    private const int ReplacedMax = 64;
    private const int ClientsMax = 1_024;
    private const int InvalidMax = 8;

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    public ImmutableList<SignedBranch> Signed { get; init; } = [];

    /// <summary>Total adjustment of the wall clock since the monotonic clock started.</summary>
    public TimeSpan ClockAdjustment { get; init; }

    /// <summary>True if a signed block was ever received.</summary>
    public bool HasSeenSignature { get; init; }

    /// <summary>The sources' highest tip on the head's chain, so that its backfill continues after a restart.</summary>
    public L2BlockRef? Unsafe { get; init; }

    /// <summary>The safe head.</summary>
    public L2BlockRef? Safe { get; init; }

    /// <summary>Null until a source has reported a safe head.</summary>
    public SafeHeadHold? SafeHold { get; init; }

    public OutdatedBranch? Outdated { get; init; }

    /// <summary>The claims that rule F3 delays, oldest first. Losing them only restarts the delay.</summary>
    public ImmutableList<ObservedClaim> DelayedClaims { get; init; } = [];

    /// <summary>The execution clients, by node name.</summary>
    public ImmutableDictionary<string, ClientObservation> Clients { get; init; } =
        ImmutableDictionary<string, ClientObservation>.Empty;

    /// <summary>Blocks that interop has replaced.</summary>
    public ImmutableList<BlockId> Replaced { get; init; } = [];

    /// <summary>The top of the last range that an administrator requested.</summary>
    public L2BlockRef? AdminTarget { get; init; }

    /// <summary>The finalized head. It never decreases.</summary>
    public L2BlockRef? Finalized { get; init; }

    /// <summary>The highest signed block, valid or not.</summary>
    public BlockId? HighestSigned => Signed.MaxBy(static s => s.Tip.Id.Number)?.Tip.Id;

    /// <summary>The tips of the signed branches, in the order of their arrival.</summary>
    public IEnumerable<BlockId> SignedTips => Signed.Select(static s => s.Tip.Id);

    /// <summary>All blocks in the store whose parent is known.</summary>
    public L2BlockRef?[] Blocks => [.. Signed.Select(static s => s.Tip), Unsafe, Safe, AdminTarget, Finalized];

    /// <summary>The decisions that are persisted before they take effect.</summary>
    internal (BlockId? Safe, BlockId? Finalized, OutdatedBranch? Outdated, bool HasSeenSignature) Decisions =>
        (Safe?.Id, Finalized?.Id, Outdated, HasSeenSignature);

    /// <summary>Adapts persisted inputs to a new process. The clock may have been set back in between.</summary>
    public ForkChoiceStore Restore(Instant now) => this with
    {
        ClockAdjustment = default,
        SafeHold = SafeHold is { Since: { } since } ? SafeHold with { Since = Earlier(since, now) } : SafeHold,
        Signed = [.. Signed.Select(s => s with { ReceivedAt = Earlier(s.ReceivedAt, now) })],
        Clients = Clients.ToImmutableDictionary(static c => c.Key, c => c.Value with
        {
            At = now,
            Pending = null,
            Invalid = [.. c.Value.Invalid.Select(i => i with { Since = Earlier(i.Since, now) })],
        }),
    };

    /// <summary>True if a block with this time shows where the sequencer is now. A replayed older one does not.</summary>
    public bool IsRecent(DateTimeOffset blockTime, Instant now) =>
        now.TimeOfDay(ClockAdjustment) - blockTime <= Timeouts.SignatureAge;

    /// <summary>Adds a signed block, which replaces its parent as the tip of its branch. Every silo reports it.</summary>
    public ForkChoiceStore WithSignedBlock(L2BlockRef block, Instant now)
    {
        bool isKnown = Signed.Exists(s => s.Tip.Id == block.Id || s.Tip.ParentHash == block.Id.Hash);
        if (isKnown || block.Id.Number <= Finalized?.Id.Number) return this with { HasSeenSignature = true };
        ImmutableList<SignedBranch> signed = Signed.RemoveAll(s => s.Tip.Id.Hash == block.ParentHash)
            .Add(new SignedBranch(block, now));
        return this with
        {
            HasSeenSignature = true,
            Signed = signed.Count <= SignedMax ? signed : signed.Remove(signed.MinBy(static s => s.Tip.Id.Number)!),
        };
    }

    /// <summary>Applies a client's status. Its earlier INVALID votes count until its run changes.</summary>
    public ForkChoiceStore WithClientStatus(ClientHeadStatus status, Instant now)
    {
        ClientObservation? before = Clients.GetValueOrDefault(status.Node);
        if (before is null && Clients.Count >= ClientsMax) return this;
        before ??= new ClientObservation(status, [], now);
        if (before.Status.Run != status.Run) before = RetractVotes(before);
        ClientPendingBlock? pending = null;
        if (status is { IsWitness: false, Executed: { } head })
            pending = before.Pending?.On == head ? before.Pending : new ClientPendingBlock(head, now);
        ImmutableList<InvalidBlockVote> invalid = before.Invalid;
        if (status.Refused is { } block && !invalid.Exists(i => i.Block == block))
            invalid = LimitVotes(invalid.Add(new InvalidBlockVote(block, now)), static i => i.Block);
        ClientObservation after = new(KeepExecuted(status, before.Status.Executed), invalid, now, pending, before.Retracted);
        return this with { Clients = Clients.SetItem(status.Node, after) };
    }

    /// <summary>Removes clients that are no longer reported.</summary>
    public ForkChoiceStore ExpireClients(Instant now)
    {
        string[] gone = [.. Clients.Where(c => !c.Value.Status.IsKept && now - c.Value.At >= Timeouts.ClientExpiry)
            .Select(static c => c.Key)];
        return gone.Length == 0 ? this : this with { Clients = Clients.RemoveRange(gone) };
    }

    /// <summary>Discards what the trusted sources have reported, after the last one was removed.</summary>
    public ForkChoiceStore ClearSources() => Unsafe is null && Safe?.Id == Finalized?.Id && Replaced.IsEmpty
        ? this
        : this with { Unsafe = null, Safe = Finalized, Replaced = [] };

    /// <summary>Records the decisions of a fork choice result, and prunes the inputs that it has made obsolete.</summary>
    internal ForkChoiceStore Apply(ForkChoiceResult choice, L2BlockRef? safe, L2BlockRef? finalized, ForkChoiceContext context)
    {
        AncestryIndex ancestry = context.Ancestry;
        BlockId? top = HighestSigned;
        ulong settled = finalized?.Id.Number ?? 0;
        return this with
        {
            Unsafe = context.Sources.Reports.Any() ? FindReportedTip(choice.Head, context) : Unsafe,
            Safe = safe,
            SafeHold = choice.SafeHold,
            Finalized = finalized,
            Outdated = choice.Outdated,
            DelayedClaims = choice.DelayedClaims,
            AdminTarget = IsAbandoned(AdminTarget?.Id) ? null : AdminTarget,
            Replaced = [.. choice.Replaced.TakeLast(ReplacedMax)],
            Signed = Signed.RemoveAll(s => IsAbandoned(s.Tip.Id)
                || (s.Tip.Id != top && (s.Tip.Id.Number <= settled || ancestry.Descends(top, s.Tip.Id)))),
            Clients = PruneVotes(settled),
        };

        bool IsAbandoned(BlockId? block) => ancestry.Descends(block, choice.Abandoned);
    }

    private static L2BlockRef? FindReportedTip(BlockId? head, ForkChoiceContext context) => context.Sources.Reports
        .Select(static r => r.Unsafe ?? r.Safe).OrderByDescending(static b => b?.Id.Number)
        .FirstOrDefault(b => context.Ancestry.Descends(head, b?.Id));

    private ImmutableDictionary<string, ClientObservation> PruneVotes(ulong finalized)
    {
        bool hasObsolete = Clients.Values.Any(
            c => c.Invalid.Exists(i => i.Block.Number <= finalized) || c.Retracted?.Exists(b => b.Number <= finalized) == true);
        if (!hasObsolete) return Clients;
        return Clients.ToImmutableDictionary(static c => c.Key, c => c.Value with
        {
            Invalid = c.Value.Invalid.RemoveAll(i => i.Block.Number <= finalized),
            Retracted = c.Value.Retracted?.RemoveAll(b => b.Number <= finalized),
        });
    }

    private static ClientObservation RetractVotes(ClientObservation client) => client with
    {
        Invalid = [],
        Pending = null,
        Retracted = client.Invalid.IsEmpty
            ? client.Retracted
            : LimitVotes([.. (client.Retracted ?? []).Union(client.Invalid.Select(static i => i.Block))], static b => b),
    };

    /// <summary>
    /// A rewound client has still executed its previous blocks, unless it now rejects one. A witness cannot reject, so only its
    /// current head counts.
    /// </summary>
    private static ClientHeadStatus KeepExecuted(ClientHeadStatus status, BlockId? previous)
    {
        bool isKept = previous is { } had && had.Number > (status.Executed?.Number ?? 0)
            && (status.Refused is not { } refused || refused.Number > had.Number)
            && (!status.IsWitness || status.Executed is null);
        return isKept ? status with { Executed = previous } : status;
    }

    /// <summary>Keeps the latest votes, and the lowest one because it holds finality.</summary>
    private static ImmutableList<T> LimitVotes<T>(ImmutableList<T> votes, Func<T, BlockId> blockOf)
    {
        BlockId lowest = votes.Select(blockOf).MinBy(static b => b.Number);
        return [.. votes.Where((vote, i) => i >= votes.Count - InvalidMax || blockOf(vote) == lowest)];
    }

    private static Instant Earlier(Instant one, Instant other) => one < other ? one : other;
}

/// <summary>A branch that the sequencer signed.</summary>
/// <param name="Tip">Its newest block.</param>
internal sealed record SignedBranch(L2BlockRef Tip, [property: JsonPropertyName("HeardAt")] Instant ReceivedAt);

/// <summary>The last status of an execution client.</summary>
/// <param name="Invalid">Blocks for which it returned INVALID.</param>
/// <param name="Pending">Null while it is unreachable, and for a witness.</param>
/// <param name="Retracted">
/// Blocks that it rejected before a restart, an upgrade or a pause. They hold finality until it executes them.
/// </param>
internal sealed record ClientObservation(
    [property: JsonPropertyName("Said")] ClientHeadStatus Status, ImmutableList<InvalidBlockVote> Invalid, Instant At,
    [property: JsonPropertyName("Waits")] ClientPendingBlock? Pending = null, ImmutableList<BlockId>? Retracted = null)
{
    /// <summary>True if a block is an ancestor of the client's highest block ever, or of its current head.</summary>
    public bool HasExecuted(BlockId block, AncestryIndex ancestry) =>
        ancestry.Descends(Status.Executed, block) || ancestry.Descends(Pending?.On, block);
}

/// <summary>The block at which a client is waiting for the next block, and when the wait began.</summary>
internal readonly record struct ClientPendingBlock(BlockId On, Instant Since);

/// <summary>A block for which a client returned INVALID, and when it first did.</summary>
internal readonly record struct InvalidBlockVote(BlockId Block, Instant Since);
