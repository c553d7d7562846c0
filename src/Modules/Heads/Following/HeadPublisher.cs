using System.Globalization;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains.Documents;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

/// <summary>Publishes the status of a followed chain and wakes callers that are waiting for a change.</summary>
/// <remarks>Reads only what the last reconcile pass has published, so a response never waits for the store.</remarks>
/// <param name="before">The heads that were last published before this activation.</param>
internal sealed class HeadPublisher(
    ChainSpec chain, HeadReconciler reconciler, HeadSigners signers,
    HeadSourceState source, SiloGossipStatus silos, BackfillRanges ranges,
    ChainHeads before, TimeProvider time, ILogger log)
{
    /// <summary>With frequent batches, the wait for finality after a start ends within this time and needs no action.</summary>
    private static readonly TimeSpan FinalityAdviceDelay = TimeSpan.FromMinutes(10);

    /// <summary>A shorter time without new blocks is not treated as a stall.</summary>
    private static readonly TimeSpan StallThresholdMin = TimeSpan.FromSeconds(30);

    private readonly CatchUpDetector _catchUp = new(StallThresholdMin);
    private readonly AsyncSignal _changed = new();
    private readonly long _startedAt = time.GetTimestamp();
    private (FollowState, BlockId?, BlockId?, BlockId?, BlockId?, long, bool) _published;
    private long _finalityMovedAt = time.GetTimestamp();   // or when it last had no reason to wait
    private BlockId[]? _excluded;
    private BlockId? _contiguousHead;
    private long _lastReorgSequence = LatestOf(reconciler.Record);

    /// <summary>The heads that readers see.</summary>
    public ChainHeads View { get; private set; } = new();

    /// <summary>Increases with each change that is visible to readers. Starts above the values of previous activations.</summary>
    public long Sequence { get; private set; } = time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Completes on the next change.</summary>
    public Task Changed => field is { IsCompleted: false } ? field : field = _changed.Next.OnGrainSchedulerAsync();

    /// <summary>Refreshes the view and wakes waiters if anything visible to readers has changed.</summary>
    public void Publish()
    {
        RefreshView();
        DateTimeOffset now = time.GetUtcNow();
        if (View.ContiguousHead is { } contiguous && contiguous != _contiguousHead)
        {
            // At startup, a stalled chain is treated as caught up.
            _catchUp.OnBlock(
                chain.TimeOf(contiguous.Number),
                contiguous.Number - Math.Min(contiguous.Number, _contiguousHead?.Number ?? contiguous.Number), now);
            _contiguousHead = contiguous;
            silos.Origins.OnHead(contiguous.Number);
        }

        foreach (Reorg reorg in reconciler.Record.Reorgs.Where(r => r.Sequence > _lastReorgSequence))
            Log.ChainReorged(log, chain.ChainId, reorg.First, reorg.Left, reorg.Taken);
        _lastReorgSequence = LatestOf(reconciler.Record);
        FollowState previous = _published.Item1;
        FollowState state = EvaluateStatus(now).State;
        var current = (
            state, View.ContiguousHead, View.Unsafe?.Id, View.Safe?.Id, View.Finalized?.Id, _lastReorgSequence,
            View.IsUnconfirmed);
        bool hasNewExclusions = View.ForkChoice is not null && _excluded?.SequenceEqual(View.Rejected) != true;
        if (current == _published && !hasNewExclusions) return;
        if (hasNewExclusions) _excluded = [.. View.Rejected];
        if (state != previous && View.ContiguousHead is { } top) Log.FollowStateChanged(log, chain.ChainId, state, top.Number);
        else if (state != previous) Log.FollowStateChangedWithoutBlocks(log, chain.ChainId, state);
        _published = current;
        Sequence++;
        _changed.Pulse();
    }

    /// <summary>Wakes the waiters when another publisher replaces this one.</summary>
    public void End() => _changed.Pulse();

    public HeadsReport BuildReport()
    {
        FollowStatus status = EvaluateStatus(time.GetUtcNow());
        ForkChoiceResult choice = View.ForkChoice ?? new();
        string? wait = DescribeFinalityWait(choice, isLive: status.State == FollowState.Live);
        return new HeadsReport
        {
            ChainId = chain.ChainId,
            Sequence = Sequence,
            State = status.State,
            Text = status.Text,
            Unsafe = View.Unsafe,
            Safe = View.Safe,
            Finalized = View.Finalized,
            Stored = View.ContiguousHead,
            From = reconciler.Record.From,
            Missing = View.Missing,
            Signer = signers.Set.Current,
            PreviousSigner = signers.Set.Previous,
            SignerFrom = signers.From,
            SignerReadAt = signers.ReadAt,
            Source = ReportSources(),
            Sources = source.ReportEach(),
            Dispute = source.DescribeDispute(chain, View.DisputedFrom, isSigned: choice.Signed is not null),
            MeshPeers = silos.Peers,
            Gossip = silos.BuildReport(),
            Reorganisations = [.. reconciler.Record.Reorgs],
            IsUnsure = View.IsUnconfirmed,
            IsSafeHeld = View.ForkChoice is { IsSafeHeld: true },
            SourceProgress = [.. choice.SourceProgress],
            LocalSafe = choice is { HasSafeMajority: true, Divergence.Since: null } ? source.FindLocalSafe(View.Safe?.Id) : null,
            ClockProblem = silos.ClockProblem,
            FinalityHold = source.DescribeHold(choice.Hold),
            UnknownSigner = silos.UnknownSigner,
            SignerSuspension = signers.Suspension,
            Excluded = _excluded,
            FinalityWait = choice.IsAwaitingBatch ? null : wait,
            FinalityNotice = DescribeFinalityNotice(choice, wait),
            ClaimedSafe = choice.NeedsProof ? choice.Claimed.Safe : null,
            ClaimedFinalized = choice.NeedsProof ? choice.Claimed.Finalized : null,
            IsAwaitingBatch = source.IsAnyResponding && MayNeedBatch(choice),
            IsAwaitingConfirmation = choice.FinalityWait == FinalityWait.Confirmation,
            ProofFrom = signers.IsFollowed ? ProofRetentionHold.FindHeight(chain, View, source.HasSources) : null,
            ProofMissing = View.ProofMissing,
        };
    }

    private void RefreshView()
    {
        ChainHeads heads = reconciler.Heads;
        if (heads.Finalized != View.Finalized || heads.ForkChoice is { FinalityWait: FinalityWait.None })
            _finalityMovedAt = time.GetTimestamp();
        View = heads.ForkChoice is not null ? heads
            : before with { IsUnconfirmed = heads.IsUnconfirmed, Impossible = heads.Impossible };
        if (!signers.IsFollowed)
        {
            // Gaps are not backfilled; blocks arrive only through posted ranges.
            View = View with { ContiguousHead = null };
            if (reconciler.Record.Inputs.AdminTarget is { } reached
                && (View.Unsafe is not { } head || head.Id.Number < reached.Id.Number))
            {
                View = View with { Unsafe = new Head(reached, HeadSource.Administrator, time.GetUtcNow()) };
            }
        }
    }

    private static string? DescribeFinalityNotice(ForkChoiceResult choice, string? wait)
    {
        string? unproven = choice is { NeedsProof: false, Finalized: not null } ? ForkChoiceTexts.UnprovenFinality : null;
        return choice.IsAwaitingBatch ? wait ?? unproven : unproven;
    }

    /// <summary>Every new finalized block waits a few seconds for its proof, which is not worth a message.</summary>
    private string? DescribeFinalityWait(ForkChoiceResult choice, bool isLive)
    {
        bool isLasting = View.Finalized is null || choice.FinalityWait == FinalityWait.Supernode
            || time.GetElapsedTime(_finalityMovedAt) >= StallThresholdMin;
        if (!isLasting || !source.HasSources || DescribeCause(choice, isLive) is not { } cause) return null;
        return ForkChoiceTexts.AdviseMode(choice.FinalityWait, signers.Options.Finality) is { } advice
            ? $"{cause} {advice}" : cause;
    }

    private string? DescribeCause(ForkChoiceResult choice, bool isLive)
    {
        bool hasStopped = source.HaveAllStopped;
        if (hasStopped && ForkChoiceTexts.DescribeStoppedSource(choice.FinalityWait) is { } cause) return cause;
        bool isRecent = time.GetElapsedTime(_finalityMovedAt) < FinalityAdviceDelay;
        bool isNormalStart = isLive && !hasStopped && time.GetElapsedTime(_startedAt) < FinalityAdviceDelay;
        if (View.ProofMissing == 0 && isRecent)
            return ForkChoiceTexts.DescribeBriefly(choice.FinalityWait, isNormalStart, source.ProofAdvice);
        if (View.ProofMissing == 0) return ForkChoiceTexts.Describe(choice.FinalityWait, source.ProofAdvice);
        string backfill = ForkChoiceTexts.Describe(FinalityWait.Link)!;
        return string.Create(CultureInfo.InvariantCulture, $"{backfill} The backfill has {View.ProofMissing:N0} blocks left.");
    }

    private bool MayNeedBatch(ForkChoiceResult choice)
    {
        // Without unsafe blocks, the chain grows only with batches.
        if (choice.FinalityWait is FinalityWait.LaterBatch or FinalityWait.Growth) return true;
        bool hasNewClaim = choice.Claimed.Finalized?.Number > (choice.Finalized?.Number ?? 0);
        return source.HasFinalizedAllBatches && (!hasNewClaim || choice.FinalityWait == FinalityWait.RecentBatch);
    }

    private SourceReport? ReportSources() => source.ReportAll(View, hasSafe: View.ForkChoice is { HasSafeMajority: true });

    private FollowStatus EvaluateStatus(DateTimeOffset now)
    {
        if (!signers.IsFollowed)
            return new FollowStatus(FollowState.Off, "This chain is not followed: its follow.depth is none.");
        if (!signers.HasSigner && !signers.IsAwaited && !source.HasSources)
        {
            return new FollowStatus(FollowState.Off,
                "This chain has no trusted input for its tip, so only requested ranges are downloaded. "
                    + "Set its signer, an L1 endpoint (l1) or a trusted source (source).");
        }

        string? outage = signers.HasSigner || signers.IsAwaited ? null : source.OutageText;
        FollowStatus status = FollowStatus.Evaluate(
            chain, View, _catchUp, silos.Peers > 0, source.IsAnyResponding, now, source.HasSources, outage);
        string text = status.State == FollowState.Behind
            ? $"{status.Text} {ranges.DescribeStall(reconciler.Record.Backfills)}".TrimEnd() : status.Text;
        if (status.State != FollowState.Live) text += ExplainStall();
        foreach (Gap gap in reconciler.Record.Backfills.Values.Where(
            static g => g is { Purpose: GapPurpose.Branch, IsClaim: false }))
        {
            text += $" Block {gap.Top} is missing: the stored block at its height is on another branch. It is being fetched "
                + "with its ancestors.";
        }

        if (silos.ClockProblem is { } clock) text = $"{clock} {text}";

        bool isReported = outage is not null && status.Text.EndsWith(outage, StringComparison.Ordinal);
        if (!isReported && source is { HasSources: true, IsAnyResponding: false }
            && ReportSources()?.Problem is { } sourceProblem)
        {
            text += $" {char.ToUpperInvariant(sourceProblem[0])}{sourceProblem[1..]}.";
        }

        if (signers.Problem is { } problem) text += $" The signer cannot be read from L1: {problem}.";
        return status with { Text = text.TrimStart() };
    }

    private string ExplainStall()
    {
        string text = "";
        if (signers.Suspension is { } suspension)
            text += $" {suspension}";
        else if (silos.UnknownSigner is { } unknown)
            text += $" Peers send blocks signed by {unknown}, but the expected signer is {signers.Set.Current}.";
        if (View.ForkChoice is { } choice && ForkChoiceTexts.DescribeBlocking(choice, signers.HasSigner) is { } blocking)
            text += $" {blocking}";
        return text;
    }

    private static long LatestOf(PersistedHeadState record) => record.Reorgs is [.., var latest] ? latest.Sequence : 0;
}
