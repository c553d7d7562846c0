using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Executes the commands of a chain's core as calls to range grains, and passes the responses to the core.</summary>
internal sealed class RangeCommander(
    ulong chainId, ChainCore core, ChainPeers peers, IGrainFactory grains, IBlockStores stores, FencingEpoch epoch)
{
    /// <summary>
    /// Number of low bits of a sequence number that count the messages within an epoch. The high bits hold the epoch.
    /// </summary>
    private const int SequenceBits = 32;

    private long _sequence;

    private ChainTime Now => epoch.Time.GetChainTime();

    /// <param name="next">Collects what follows from the response.</param>
    public Task ExecuteAsync(ChainCommand command, ChainDecision next) => command switch
    {
        ChainCommand.Start start => StartAsync(start.Range),
        ChainCommand.Poll poll => PollAsync(poll.Range, next),
        ChainCommand.Pause pause => SetPauseAsync(
            pause.Range, new RangePause { Name = pause.Caller, IsAdministrator = pause.Range.IsPausedByAdministrator }),
        ChainCommand.Resume resume => SetPauseAsync(resume.Range, pause: null),
        ChainCommand.Cancel cancel => CancelAsync(cancel.RangeId, next),
        ChainCommand.CheckStore check => grains.GetRange(chainId, check.RangeId).OthersStored(check.HasOtherEnded),
    };

    /// <remarks>A chunk's grain may be busy with the store, so its call is not awaited. The next poll repeats it.</remarks>
    public Task NotifyAsync()
    {
        List<Task> awaited = [];
        foreach (OpenRange range in core.State.Ranges)
        {
            Task call = grains.GetRange(chainId, range.Id).SetContext(ContextOf(range));
            if (range.Kind == RangeKind.Chunk) call.Ignore();
            else awaited.Add(call);
        }

        return Task.WhenAll(awaited);
    }

    /// <summary>Deletes the stored state of a discarded range. If the next write is lost, it is only deleted again.</summary>
    public async Task DeleteAsync(string rangeId)
    {
        await grains.GetRange(chainId, rangeId).Delete();
        core.State.Discarded.Remove(rangeId);
    }

    /// <summary>Reads the last report of a range that has ended, and closes the range.</summary>
    public async Task CloseAsync(string rangeId, ChainDecision next)
    {
        RangeReport last = await grains.GetRange(chainId, rangeId).GetReport();
        core.Close(rangeId, last.ToProgress(), Now, next);
    }

    private Task<RangeReport> StartAsync(OpenRange range) =>
        grains.GetRange(chainId, range.Id).Start(range.ToStartRequest(ContextOf(range)));

    private async Task PollAsync(OpenRange range, ChainDecision next)
    {
        RangeReport report = await StartAsync(range);
        core.OnPolled(range.Id, report.ToProgress(), Now, next);
    }

    private async Task SetPauseAsync(OpenRange range, RangePause? pause)
    {
        await EnsureStartedAsync(range);
        await grains.GetRange(chainId, range.Id).Pause(pause is not null, pause);
    }

    private async Task CancelAsync(string rangeId, ChainDecision next)
    {
        // An internal range is deleted anyway, but a caller must still find its range after the cancellation.
        if (core.State.Find(rangeId) is { Rules.IsInternal: false } range) await EnsureStartedAsync(range);
        await grains.GetRange(chainId, rangeId).Cancel();
        await CloseAsync(rangeId, next);
    }

    /// <summary>Starts a range whose post failed halfway, because its grain ignores commands until then.</summary>
    private async Task EnsureStartedAsync(OpenRange range)
    {
        RangeReport report = await grains.GetRange(chainId, range.Id).GetReport();
        if (report.State == RangeState.Unknown) await StartAsync(range);
    }

    /// <remarks>The epoch keeps sequence numbers above those of previous activations, whose messages may still arrive.</remarks>
    private RangeContext ContextOf(OpenRange range)
    {
        (BlockRange[] withheld, int priority) = core.Order.AssignmentOf(range);
        return new RangeContext(
            (epoch.Value << SequenceBits) + ++_sequence,
            peers.AvailableTo(priority),
            withheld,
            priority,
            peers.DescribeProblems(chainId, stores.SpecOf(chainId)?.Network),
            [.. peers.Unavailable.Except(peers.GossipOnly)],
            range.Target.PreferredPeer?.Value)
        {
            ReadLimit = core.Holds.Completed.LimitOf(range.Heights.First, Now.Wall),
            AwaitsPruning = range.AwaitsPruning || range.IsYielding,
            DiskWait = core.Order.StoreWaitOf(range),
            AwaitedStall = core.Order.FindAwaitedStall(range),
            IsConfirmed = range.IsConfirmed,
            Caller = RangeOwners.FindMostUrgent(range),
            PostedBy = RangeOwners.ListCallers(range),
        };
    }
}
