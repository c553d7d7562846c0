using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Following;
using OpSync.Gateway.Live;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Heads;

/// <summary>
/// Publishes each new block up to a chain's stored head as an event, with its header in execution client JSON format. The
/// <see cref="ChainFollower"/> supplies the heads and the fork points.
/// </summary>
/// <remarks>
/// <code>
/// stored head:  5       8              7'            900
/// published:            6 7 8    left: 6 7 8   6' 7'     gap: 8 to 644   645 ... 900
/// </code>
/// Published blocks that were reorged out are published again in a "left" event.
/// </remarks>
internal sealed class HeadFeed(
    GatewayChain chain, ChainFollower follower, IGrainFactory grains, BlockResolver blocks, TimeProvider time, ILogger log)
    : Feed(new LiveLog("", 2 * ReplayLimitOf(chain.Spec)))   // a reader that lags by at most half of the log misses nothing
{
    /// <summary>Type of the event with a new block's header.</summary>
    public const string Head = "head";

    /// <summary>Type of the event with the headers of reorged-out blocks. See <see cref="HeadEvent.ReadReorged"/>.</summary>
    public const string Reorged = "left";

    /// <summary>
    /// Type of the event for a range of blocks that are not published individually: a <see cref="SkippedHeadsEvent"/>.
    /// </summary>
    public const string Gap = "gap";

    /// <summary>Type of the event for a reorg whose removed blocks can no longer be determined.</summary>
    public const string Lost = "lost";

    /// <summary>Minimum number of heads published after a long gap, which applies to slow chains.</summary>
    public const int ReplayHeadsMin = 256;

    /// <summary>Maximum number of heads published after a long gap. The full log then holds about 10 MB of headers.</summary>
    private const int ReplayHeadsMax = 2_500;

    /// <summary>How long a subscriber of a fast chain can lag without missing heads.</summary>
    private static readonly TimeSpan ReplayWindow = TimeSpan.FromMinutes(8);

    private const int PageCount = 32;
    private const int PageBytes = 1 << 20;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private HeadsReport? _report;
    private BlockId? _lastPublished;
    private (long Sequence, BlockId? Block) _cursor;

    /// <summary>
    /// Starting position for a new reader: a log sequence number, and the chain's highest block at that point, if known.
    /// </summary>
    public (long Sequence, BlockId? Block) Cursor
    {
        get
        {
            lock (_lock) return _cursor;
        }
    }

    /// <summary>Completes once the initial head is known, or faults if it cannot be read.</summary>
    public Task Ready => _ready.Task;

    /// <summary>Returns the number of heads published for a chain after a long gap.</summary>
    public static int ReplayLimitOf(ChainSpec chain) =>
        (int)Math.Clamp(chain.BlocksIn(ReplayWindow, ulong.MaxValue), ReplayHeadsMin, ReplayHeadsMax);

    public override async Task RunAsync(CancellationToken cancellationToken)
    {
        if (!_ready.Task.IsCompleted) await BeginAsync();
        bool hasFailed = false;
        while (HasSubscribers)
        {
            try
            {
                HeadsReport report = await follower.Heads.WaitAsync(_report!).WaitAsync(cancellationToken);
                _report = report;
                await PublishNewHeadsAsync(report);
                if (report.Sequence == 0)
                    // No silo serves the chain, so the poll returned immediately.
                    await Task.Delay(RetryDelay, time, cancellationToken);
                hasFailed = false;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                // A silo or the store is unavailable. New heads are published after it recovers.
                if (!hasFailed) RpcLog.HeadsFailed(log, chain.ChainId, e);
                hasFailed = true;
                await Task.Delay(RetryDelay, time, cancellationToken);
            }
        }
    }

    private async Task BeginAsync()
    {
        try
        {
            _report = await follower.Heads.RefreshAsync();
            _lastPublished = _report.Stored;
            lock (_lock) _cursor = (Log.Last, _lastPublished);
            _ready.TrySetResult();
        }
        catch (Exception e)
        {
            _ready.TrySetException(e);
            throw;
        }
    }

    /// <summary>Publishes the blocks between the last published block and the stored head.</summary>
    private async Task PublishNewHeadsAsync(HeadsReport report)
    {
        if (report.Stored is not { } stored || stored == _lastPublished) return;
        if (!await PublishReorgAsync(report)) return;
        ulong next = _lastPublished is { } published ? published.Number + 1 : report.From ?? stored.Number;
        if (next > stored.Number) return;
        ulong first = Math.Max(next, stored.Number - Math.Min(stored.Number, (ulong)ReplayLimitOf(chain.Spec) - 1));
        if (await ReadAsync(first, stored) is not { } found) return;
        BlockId below = found[0].Below;
        if (first > next && _lastPublished is not null) Publish(Gap, new SkippedHeadsEvent(next, below).ToJson(), below);
        else if (_lastPublished is { } last && below != last) return;
        foreach ((BlockId block, _, byte[] header) in found) Publish(Head, header, block);
        _lastPublished = stored;
    }

    /// <summary>Publishes the blocks that were reorged out since they were published.</summary>
    /// <returns>False if they are not known yet.</returns>
    private async Task<bool> PublishReorgAsync(HeadsReport report)
    {
        if (_lastPublished is not { } last || await grains.GetReader(chain.ChainId).GetRank(last) is not null) return true;
        RemovedHeads removed = await RemovedHeads.FindAsync(chain.Spec, follower, blocks, last, report);
        if (removed is { IsLost: false, Kept: null }) return false;
        Publish(removed.IsLost ? Lost : Reorged, removed.Headers, removed.Kept);
        _lastPublished = removed.Kept;
        return true;
    }

    /// <param name="top">The highest block of the chain after this event.</param>
    private void Publish(string type, byte[] json, BlockId? top)
    {
        lock (_lock)
        {
            Log.Set($"{Log.Last}", type, json);   // a unique key prevents compaction
            _cursor = (Log.Last, top);
        }
    }

    /// <summary>
    /// Reads the headers of a range. Returns null if the chain changed since the report, in which case another report follows.
    /// </summary>
    private async Task<List<(BlockId Block, BlockId Below, byte[] Header)>?> ReadAsync(ulong first, BlockId last)
    {
        List<(BlockId Block, BlockId Below, byte[] Header)> found = [];
        for (ulong next = first; next <= last.Number;)
        {
            BlockPageQuery query = new(next, last.Number, PageCount, PageBytes);
            ServedBlock[] page = await blocks.Payloads.ReadAsync(chain.ChainId, query);
            if (page is []) return null;
            foreach (ServedBlock block in page)
            {
                if (found is [.., var below] && block.ParentHash != below.Block.Hash) return null;
                BlockId parent = new(block.Block.Number - Math.Min(block.Block.Number, 1), block.ParentHash);
                found.Add((block.Block, parent, await blocks.ReadHeaderAsync(chain.Spec, block)));
                next++;
            }
        }

        return found[^1].Block == last ? found : null;
    }
}
