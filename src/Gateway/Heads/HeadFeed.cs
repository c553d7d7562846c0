using System.Buffers;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Live;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Heads;

/// <summary>
/// Follows a chain's stored head with a single long poll. Publishes each new block as an event with its header in execution
/// client JSON format.
/// </summary>
/// <remarks>
/// <code>
/// stored head:  5       8              7'            900
/// published:            6 7 8    left: 6 7 8   6' 7'     gap: 8 to 644   645 ... 900
/// </code>
/// Published blocks that were reorged out are published again in a "left" event. They are found by following parent hashes to the
/// common ancestor.
/// </remarks>
internal sealed class HeadFeed(GatewayChain chain, IGrainFactory grains, BlockResolver blocks, TimeProvider time, ILogger log)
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

    /// <summary>Maximum supported reorg depth. The deepest observed reorg is less than a fifth of this.</summary>
    private const int ReorgDepthMax = 10_000;

    /// <summary>Minimum number of heads published after a long gap, which applies to slow chains.</summary>
    public const int ReplayHeadsMin = 256;

    /// <summary>Maximum number of heads published after a long gap. The full log then holds about 10 MB of headers.</summary>
    private const int ReplayHeadsMax = 2_500;

    /// <summary>How long a subscriber of a fast chain can lag without missing heads.</summary>
    private static readonly TimeSpan ReplayWindow = TimeSpan.FromMinutes(8);

    private const int PageCount = 32;
    private const int PageBytes = 1 << 20;

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private long _sequence;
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
        IHeadGrain heads = grains.GetHeads(chain.ChainId);
        if (!_ready.Task.IsCompleted) await BeginAsync(heads);
        bool hasFailed = false;
        while (HasSubscribers)
        {
            try
            {
                HeadsReport report = await heads.Wait(_sequence, WaitMax).WaitAsync(cancellationToken);
                _sequence = report.Sequence;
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

    private async Task BeginAsync(IHeadGrain heads)
    {
        try
        {
            HeadsReport report = await heads.GetReport();
            _sequence = report.Sequence;
            _lastPublished = report.Stored;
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
        IBlockReaderGrain reader = grains.GetReader(chain.ChainId);
        await PublishReorgAsync(reader);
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

    /// <summary>Finds the reorged-out blocks, from a published block down to the common ancestor.</summary>
    /// <returns>
    /// Their headers for a <see cref="Reorged"/> event, possibly empty, and the common ancestor. Null if they cannot be
    /// determined.
    /// </returns>
    public static async Task<(byte[] Headers, BlockId? Stayed)?> FindReorgedAsync(
        ChainSpec chain, IBlockReaderGrain reader, BlockResolver blocks, BlockId? published)
    {
        List<byte[]> reorged = [];
        while (published is { } block && await reader.GetRank(block) is null)
        {
            if (reorged.Count == ReorgDepthMax) return null;
            if (await blocks.Payloads.GetByHashAsync(chain.ChainId, block.Hash) is not { } stored) return null;
            reorged.Add(await blocks.ReadHeaderAsync(chain, stored));
            published = block.Number == 0 ? null : new BlockId(block.Number - 1, stored.ParentHash);
        }

        reorged.Reverse();
        ArrayBufferWriter<byte> headers = new();
        for (int i = 0; i < reorged.Count; i++)
        {
            headers.Write(i == 0 ? "["u8 : ","u8);
            headers.Write(reorged[i]);
        }
        if (reorged.Count > 0) headers.Write("]"u8);
        return (headers.WrittenSpan.ToArray(), published);
    }

    /// <summary>Publishes the blocks that were reorged out since they were published.</summary>
    private async Task PublishReorgAsync(IBlockReaderGrain reader)
    {
        if (await FindReorgedAsync(chain.Spec, reader, blocks, _lastPublished) is var (headers, commonAncestor))
        {
            if (headers.Length > 0) Publish(Reorged, headers, commonAncestor);
            _lastPublished = commonAncestor;
        }
        else
        {
            Publish(Lost, [], null);
            _lastPublished = null;
        }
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
