using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>The immutable inputs of fork choice: signed blocks, source reports, client results and previous decisions.</summary>
public sealed record ForkChoiceStore
{
    private const int SignedMax = 32;
    private const int ReplacedMax = 64;
    private const int SourceBlocksMax = 32;
    private const int ClientsMax = 1_024;
    private const int InvalidMax = 8;

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    public ImmutableList<SignedBranch> Signed { get; init; } = [];

    /// <summary>When a recent signed block was last received, or when this process started.</summary>
    public Instant LastSignedAt { get; init; }

    /// <summary>When the highest signed block was received, recent or not. Not persisted.</summary>
    public Instant HighestSignedAt { get; init; }

    /// <summary>Total adjustment of the wall clock since the monotonic clock started.</summary>
    public TimeSpan ClockAdjustment { get; init; }

    /// <summary>True if the sequencer was absent in the last reconcile pass, so that a restart does not reset the wait.</summary>
    public bool IsSequencerInactive { get; init; }

    /// <summary>True if a signed block was ever received.</summary>
    public bool HasSeenSignature { get; init; }

    /// <summary>The result of the sources' last vote. Not persisted.</summary>
    public QuorumHeads Quorum { get; init; }

    /// <summary>What is remembered about each configured source, and about removed ones that may be on a dead branch.</summary>
    public ImmutableList<SourceRecord> Sources { get; init; } = [];

    /// <summary>The last unsafe head that the sources reported.</summary>
    public L2BlockRef? Unsafe { get; init; }

    /// <summary>The last safe head on which the sources agreed.</summary>
    public L2BlockRef? Safe { get; init; }

    /// <summary>True if an op-supernode reported <see cref="Safe"/>.</summary>
    public bool IsSupernode { get; init; }

    /// <summary>Blocks that the sources reported, ascending, up to their safe head.</summary>
    public ImmutableList<L2BlockRef> SourceBlocks { get; init; } = [];

    /// <summary>The execution clients, by node name.</summary>
    public ImmutableDictionary<string, ClientObservation> Clients { get; init; } =
        ImmutableDictionary<string, ClientObservation>.Empty;

    /// <summary>Signed blocks that the sources' branch has replaced.</summary>
    public ImmutableList<BlockId> Replaced { get; init; } = [];

    /// <summary>See <see cref="SourceDivergence.Since"/>.</summary>
    public ulong? DivergedAt { get; init; }

    /// <summary>See <see cref="SourceDivergence.Confirmed"/>.</summary>
    public ulong? Disputed { get; init; }

    /// <summary>The top of the last range that an administrator requested.</summary>
    public L2BlockRef? AdminTarget { get; init; }

    /// <summary>The finalized head. It never decreases.</summary>
    public L2BlockRef? Finalized { get; init; }

    /// <summary>The highest signed block, valid or not.</summary>
    public BlockId? HighestSigned => Signed.MaxBy(static s => s.Tip.Id.Number)?.Tip.Id;

    /// <summary>All blocks in the store whose parent is known.</summary>
    public L2BlockRef?[] Blocks =>
    [
        .. Signed.Select(static s => s.Tip), .. SourceBlocks,
        Unsafe, Safe, AdminTarget, Finalized, Quorum.Unsafe, Quorum.Safe, Quorum.Finalized, Quorum.At,
    ];

    /// <summary>Adapts persisted inputs to a new process. The clock may have been set back in between.</summary>
    public ForkChoiceStore Restore(Instant now) => this with
    {
        LastSignedAt = IsSequencerInactive ? now - Timeouts.SequencerAbsence : now,
        HighestSignedAt = default,
        ClockAdjustment = default,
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

    /// <summary>True after hours without a new signed block. Late ones count too, because our clock may be ahead.</summary>
    public bool IsSequencerAbsent(Instant now) =>
        now - (HighestSignedAt > LastSignedAt ? HighestSignedAt : LastSignedAt) >= Timeouts.SequencerAbsence;

    /// <summary>Adds a signed block, which replaces its parent as the tip of its branch.</summary>
    public ForkChoiceStore WithSignedBlock(L2BlockRef block, bool isRecent, Instant now)
    {
        if (block.Id.Number <= Finalized?.Id.Number) return this with { HasSeenSignature = true };
        ForkChoiceStore updated = this with { HasSeenSignature = true, LastSignedAt = isRecent ? now : LastSignedAt };
        if (Signed.Exists(s => s.Tip.Id == block.Id)) return updated;
        ImmutableList<SignedBranch> signed = Signed.RemoveAll(s => s.Tip.Id.Hash == block.ParentHash)
            .Add(new SignedBranch(block, now));
        return updated with
        {
            HighestSignedAt = block.Id.Number <= HighestSigned?.Number ? HighestSignedAt : now,
            Signed = signed.Count <= SignedMax ? signed : signed.Remove(signed.MinBy(static s => s.Tip.Id.Number)!),
        };
    }

    /// <summary>Applies the result of the sources' vote.</summary>
    public ForkChoiceStore WithQuorum(in QuorumHeads quorum)
    {
        L2BlockRef? safe = quorum.Safe ?? Safe;
        SortedDictionary<ulong, L2BlockRef> reported = [];
        L2BlockRef? at = quorum.Safe is null ? null : quorum.At;   // otherwise it may be on another branch
        foreach (L2BlockRef? block in (L2BlockRef?[])[.. SourceBlocks, quorum.Finalized, quorum.Safe, at])
        {
            if (block is { } b && !(b.Id.Number > safe?.Id.Number)) reported[b.Id.Number] = b;
        }

        return this with
        {
            Quorum = quorum,
            Unsafe = quorum.Unsafe ?? Unsafe,
            Safe = safe,
            IsSupernode = quorum.Safe is null ? IsSupernode : quorum.IsSupernode,
            SourceBlocks = [.. reported.Values],
        };
    }

    /// <summary>Applies a client's status. Its earlier INVALID votes count until its run changes.</summary>
    public ForkChoiceStore WithClientStatus(ClientHeadStatus status, Instant now)
    {
        ClientObservation? before = Clients.GetValueOrDefault(status.Node);
        if (before is null && Clients.Count >= ClientsMax) return this;
        ClientPendingBlock? pending = status.IsWitness || status.Executed is not { } head ? null
            : before?.Status.Run == status.Run && before.Pending?.On == head ? before.Pending : new ClientPendingBlock(head, now);

        // A rewound client has still executed its previous blocks, unless it now rejects one. A witness cannot reject, so only
        // its current head counts.
        if (before?.Status.Executed is { } had && had.Number > (status.Executed?.Number ?? 0)
            && !(status.Refused?.Number <= had.Number) && (!status.IsWitness || status.Executed is null))
        {
            status = status with { Executed = had };
        }

        ImmutableList<InvalidBlockVote> invalid = before?.Status.Run == status.Run ? before.Invalid : [];
        if (status.Refused is { } block && !invalid.Exists(i => i.Block == block))
            invalid = LimitVotes(invalid.Add(new InvalidBlockVote(block, now)), static i => i.Block);
        ImmutableList<BlockId>? retracted = before is null || before.Status.Run == status.Run || before.Invalid.IsEmpty
            ? before?.Retracted
            : LimitVotes([.. (before.Retracted ?? []).Union(before.Invalid.Select(static i => i.Block))], static b => b);
        return this with
        {
            Clients = Clients.SetItem(status.Node, new ClientObservation(status, invalid, now, pending, retracted))
        };
    }

    /// <summary>Removes clients that are no longer reported.</summary>
    public ForkChoiceStore ExpireClients(Instant now)
    {
        string[] gone = [.. Clients.Where(c => !c.Value.Status.IsKept && now - c.Value.At >= Timeouts.ClientExpiry)
            .Select(static c => c.Key)];
        return gone.Length == 0 ? this : this with { Clients = Clients.RemoveRange(gone) };
    }

    /// <summary>Discards the reports of the trusted sources, after the last one was removed.</summary>
    public ForkChoiceStore ClearSources() => (Quorum.IsEmpty, Unsafe, Safe, Replaced.Count) is (true, null, null, 0) ? this
        : this with
        {
            Quorum = default,
            Unsafe = null,
            Safe = null,
            SourceBlocks = [],
            Replaced = [],
            DivergedAt = null,
            Disputed = null
        };

    /// <summary>Records the decisions of a fork choice result, and prunes inputs below the finalized head.</summary>
    public ForkChoiceStore Apply(ForkChoiceResult choice, AncestryIndex ancestry, ChainSpec chain, Instant now)
    {
        BlockId? top = HighestSigned;
        L2BlockRef? final = choice.Finalized is not { } id || id == Finalized?.Id ? Finalized
            : Array.Find(Blocks, b => b?.Id == id) ?? ancestry.Find(id)?.Block
                ?? new L2BlockRef(id, default, chain.TimestampOf(id.Number), null, 0);
        ulong settled = final?.Id.Number ?? 0;
        return this with
        {
            Finalized = final,
            IsSequencerInactive = IsSequencerAbsent(now),
            DivergedAt = choice.Divergence.Since,
            Disputed = choice.Divergence.Confirmed > settled ? choice.Divergence.Confirmed : null,
            Replaced = [.. choice.Replaced.Where(r => r.Number > settled).TakeLast(ReplacedMax)],
            Signed = Signed.RemoveAll(
                s => s.Tip.Id != top && (s.Tip.Id.Number <= settled || ancestry.Descends(top!.Value, s.Tip.Id))),
            Clients = Clients.Values.Any(
                c => c.Invalid.Exists(i => i.Block.Number <= settled) || c.Retracted?.Exists(b => b.Number <= settled) == true)
                ? Clients.ToImmutableDictionary(static c => c.Key, c => c.Value with
                {
                    Invalid = c.Value.Invalid.RemoveAll(i => i.Block.Number <= settled),
                    Retracted = c.Value.Retracted?.RemoveAll(b => b.Number <= settled),
                })
                : Clients,
            SourceBlocks = Trim(
                SourceBlocks.RemoveAll(
                    n => n.Id.Number < settled || ancestry.Relate(Safe?.Id, n.Id) == Ancestry.Diverged),
                choice.Divergence.FirstDivergent),
        };
    }

    /// <summary>Limits the reported blocks to those around the fork point.</summary>
    private static ImmutableList<L2BlockRef> Trim(ImmutableList<L2BlockRef> reported, BlockId? differs)
    {
        if (reported.Count <= SourceBlocksMax) return reported;
        int at = differs is { } d ? reported.FindIndex(n => n.Id == d) + 1 : reported.Count;
        int first = Math.Max(0, at - (SourceBlocksMax / 2));
        return reported.GetRange(first, Math.Min(SourceBlocksMax, reported.Count - first));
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
public sealed record SignedBranch(L2BlockRef Tip, [property: JsonPropertyName("HeardAt")] Instant ReceivedAt);

/// <summary>The last status of an execution client.</summary>
/// <param name="Invalid">Blocks for which it returned INVALID.</param>
/// <param name="Pending">Null while it is unreachable, and for a witness.</param>
/// <param name="Retracted">
/// Blocks that it rejected before a restart, an upgrade or a pause. They hold finality until it executes them.
/// </param>
public sealed record ClientObservation(
    [property: JsonPropertyName("Said")] ClientHeadStatus Status, ImmutableList<InvalidBlockVote> Invalid, Instant At,
    [property: JsonPropertyName("Waits")] ClientPendingBlock? Pending = null, ImmutableList<BlockId>? Retracted = null)
{
    /// <summary>True if a block is an ancestor of the client's highest block ever, or of its current head.</summary>
    public bool HasExecuted(BlockId block, AncestryIndex ancestry) =>
        ancestry.Descends(Status.Executed, block) || ancestry.Descends(Pending?.On, block);
}

/// <summary>The block at which a client is waiting for the next block, and when the wait began.</summary>
public readonly record struct ClientPendingBlock(BlockId On, Instant Since);

/// <summary>A block for which a client returned INVALID, and when it first did.</summary>
public readonly record struct InvalidBlockVote(BlockId Block, Instant Since);
