using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Builds a range's status and explains stalls. Has no side effects.</summary>
internal sealed class RangeStatusBuilder(
    RangeSyncContext range, BlockWindow blocks, Promotions promotions, HashChainLinker linker, FaultAttribution faults)
{
    /// <summary>Heights listed as missing, at most.</summary>
    private const int MissingMax = 16;

    /// <summary>Peers listed with their share, at most.</summary>
    private const int SharesMax = 16;

    /// <summary>No time estimate is reported if it could be too short by more than this factor.</summary>
    private const double TimeLeftSpreadMax = 4;

    /// <summary>
    /// A range that stored a block within this time counts as progressing, even if it waits briefly between blocks.
    /// </summary>
    private static readonly TimeSpan Moving = TimeSpan.FromSeconds(5);

    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;
    private readonly WindowBudget _bytes = range.Requests.Bytes;

    /// <param name="result">How the range ended, if it did.</param>
    /// <param name="endText">The reason for that result; empty if there is none.</param>
    public RangeStatus Build(RangeResult result, string endText, TimeSpan now)
    {
        (StallReason stall, string text) = result switch
        {
            RangeResult.None => ExplainUnlessMoving(now),
            RangeResult.DeadlinePassed => (StallReason.DeadlinePassed, endText),
            RangeResult.AnchorMismatch or RangeResult.DoesNotAttach => (StallReason.None, endText),
            _ when promotions.NotCanonical == 0 => (StallReason.None, endText),
            _ => (StallReason.None,
                $"{promotions.NotCanonical} blocks are stored, but other blocks at their heights remain canonical."),
        };
        RateMeter rate = _requests.Rate;
        rate.Advance(now);
        return new RangeStatus
        {
            Range = range.Target.Range,
            Stored = promotions.Stored,
            AnchorNumber = range.Target.Anchor.Number,
            StoredAbove = promotions.StoredAbove,
            Cursor = range.Cursor < range.End ? range.HeightAt(range.Cursor) : null,
            CursorHash = range.CursorHash,
            InFlight = _requests.InFlight,
            InFlightBytes = _bytes.Requested,
            Quarantined = blocks.Held + blocks.Linked,
            Unlinked = blocks.Held,
            QuarantinedBytes = _bytes.Quarantined,
            Result = result,
            Stall = stall,
            StallText = text,
            Missing = result == RangeResult.Complete ? [] : Missing(),
            NotCanonical = promotions.NotCanonical,
            HighestOther = promotions.HighestOther,
            IsDisputed = faults.Mismatch is not null || faults.Anchor.IsOpen,
            IsRetrying = result == RangeResult.None && IsRetrying(),
            BlocksPerSecond = rate.Recent.Blocks,
            SmoothedBlocksPerSecond = rate.Blocks,
            BytesPerSecond = rate.Recent.Bytes,
            TimeLeft = EstimateTimeLeft(result, in rate, text),
            Shares = Shares(),
            Requests = _requests.Sent,
            Hedges = _requests.Hedges,
        };
    }

    /// <summary>Counts the heights of the target that are on their way to the store. Visits each height of the window.</summary>
    public (ulong Quarantined, ulong Requested) CountPending()
    {
        ulong quarantined = 0;
        ulong requested = 0;
        for (long depth = _window.Base; depth < _window.Next; depth++)
        {
            if (!range.Target.Range.Contains(range.HeightAt(depth))) continue;   // between the target and its anchor
            SlotState state = blocks[depth].State;
            if (state is SlotState.Held or SlotState.Linked) quarantined++;
            else if (state != SlotState.Durable && _window[depth].Open > 0) requested++;
        }

        return (quarantined, requested);
    }

    /// <summary>Why the range ended unfinished at its deadline.</summary>
    public string DescribeMissedDeadline()
    {
        string why = Explain(range.Now).Text;

        // An in-flight request is not a stall reason, but the block that it is for explains the missed deadline.
        if (why.Length == 0 && blocks.NextMissing(_window.Base) is >= 0 and var depth)
            why = $"No peer had served block {range.HeightAt(depth)} yet.";
        return $"The deadline passed with {promotions.Stored} of {range.Target.Range.Count} blocks stored. {why}".TrimEnd();
    }

    /// <summary>
    /// Rate-limited peers, cooldowns, a busy store and full memory are normal for a range at full speed, so they are reported
    /// only when progress stops.
    /// </summary>
    private (StallReason Reason, string Text) ExplainUnlessMoving(TimeSpan now)
    {
        (StallReason Reason, string Text) why = Explain(now);
        bool mayPass = why.Reason is StallReason.RateLimited or StallReason.StoreSlow or StallReason.MemoryShort
            or StallReason.NoPeers or StallReason.NobodyHasHeight;
        return mayPass && promotions.LastStoredAt is { } stored && now - stored < Moving ? (StallReason.None, "") : why;
    }

    private (StallReason Reason, string Text) Explain(TimeSpan now)
    {
        if (_requests.IsPaused) return (StallReason.Paused, "Paused.");
        if ((promotions.StoreStall ?? _requests.DiskWait) is { } stall) return (StallReason.StoreStalled, stall);
        long depth = blocks.NextMissing(_window.Base);
        bool isCursor = depth == range.Cursor;
        bool isBelowShare = depth < 0 || depth >= _window.Base + _bytes.Share.Blocks;
        if (blocks.Linked > 0 && (isBelowShare || (isCursor && _bytes.Linked >= _bytes.Allowed) || AwaitsWriter(depth)))
        {
            string waiting = $"{blocks.Linked} blocks ({_bytes.Linked / (1 << 20)} MiB)";
            string text = $"{waiting} are linked and waiting to be stored, from {range.HeightAt(_window.Base)} downwards.";
            return (StallReason.StoreSlow, text);
        }

        if (depth < 0) return (StallReason.None, "");
        ulong height = range.HeightAt(depth);
        if (isCursor && faults.ExplainRules() is { } rules) return (StallReason.RulesMismatch, rules);
        if (linker.IsWithheld(depth))
            return (StallReason.WaitingForOtherRange, $"Waiting for another range to fetch block {height}.");
        if (_window[depth].Open > 0 && !(depth == 0 && faults.Anchor.IsOpen)) return (StallReason.None, "");
        if (_requests.Stalls.ExplainNoPeers(depth, now) is { } noPeers) return noPeers;
        if (isCursor && faults.Mismatch is { } wrong)
        {
            string tried = _requests.Stalls.DescribeTried(depth);
            return (
                StallReason.HashMismatch,
                $"Block {height} must be {range.CursorHash}, but peers sent {wrong}. Tried so far: {tried}.");
        }

        return _requests.Stalls.ExplainWait(depth, now);
    }

    private bool AwaitsWriter(long depth) => _window.Wanted[depth] && _requests.Peers.AnySaturated;

    private bool IsRetrying() =>
        blocks.NextMissing(_window.Base) is >= 0 and var depth && _window[depth] is { Open: > 0, Rounds: > 0 };

    private TimeLeft EstimateTimeLeft(RangeResult result, in RateMeter rate, string stall)
    {
        ulong left = (ulong)range.End - promotions.Stored - promotions.StoredAbove;
        if (result != RangeResult.None || left == 0) return new TimeLeft(TimeSpan.Zero, TimeSpan.Zero, "");
        if (!rate.IsKnown) return new TimeLeft(null, null, "Too early to estimate.");
        left -= Math.Min(left, linker.StoredUnlinked);
        double slow = rate.Blocks - rate.BlocksSpread;
        double fast = rate.Blocks + rate.BlocksSpread;
        bool isIdle = rate.Recent.Blocks == 0;
        if (!isIdle && slow > rate.Blocks / TimeLeftSpreadMax && TimeSpan.MaxValue.TotalSeconds / 2 > left / slow)
            return new TimeLeft(TimeSpan.FromSeconds(left / fast), TimeSpan.FromSeconds(left / slow), "");
        if (stall.Length > 0) return new TimeLeft(null, null, stall);
        return new TimeLeft(null, null, isIdle ? "No block was stored recently." : "The rate varies too much to estimate.");
    }

    private List<ulong> Missing()
    {
        List<ulong> missing = [];
        for (long depth = _window.Base - 1; missing.Count < MissingMax && (depth = blocks.NextMissing(depth + 1)) >= 0;)
            missing.Add(range.HeightAt(depth));
        return missing;
    }

    private List<PeerContribution> Shares()
    {
        List<PeerContribution> shares = [];
        foreach (ref readonly PeerEntry peer in _requests.Peers.Known)
        {
            long sent = peer.Blocks + peer.LateBlocks + peer.Malformed;
            if (sent == 0) continue;
            shares.Add(new PeerContribution(peer.Key, sent, peer.Bytes + peer.LateBytes) { Silo = peer.Silo?.Name });
        }

        return [.. shares.OrderByDescending(s => s.Bytes).ThenBy(s => s.Peer).Take(SharesMax)];
    }
}
