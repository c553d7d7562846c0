using System.Buffers;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Live;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Heads;

/// <summary>Follows the stored head of one chain, with one open call. Each block that is new there is an event with its header as
/// execution clients write it in JSON.</summary>
/// <remarks>
/// <code>
/// stored head:  5       8              7'            900
/// told:                 6 7 8    left: 6 7 8   6' 7'     gap: 8 to 644   645 ... 900
/// </code>
/// What was told and is not of the chain any more is told once more, as left: the links of the old blocks lead to where the two
/// branches meet.
/// </remarks>
internal sealed class HeadFeed(GatewayChain chain, IGrainFactory grains, NamedBlocks blocks, TimeProvider time, ILogger log)
    : Feed(new LiveLog("", 2 * ToldOf(chain.Spec)))   // who is not further behind than half of them misses nothing
{
    /// <summary>Type of the event with a new block's header.</summary>
    public const string Head = "head";

    /// <summary>Type of the event with the headers of blocks that the chain has left: see <see
    /// cref="ToldHead.ReadLeft"/>.</summary>
    public const string Left = "left";

    /// <summary>Type of the event that says which blocks are not told one by one: a <see cref="ToldGap"/>.</summary>
    public const string Gap = "gap";

    /// <summary>Type of the event that says that nobody knows any more which blocks the chain has left.</summary>
    public const string Lost = "lost";

    /// <summary>Blocks that the chain may leave at once. Nobody has seen it leave a fifth of that.</summary>
    private const int LeftMax = 10_000;

    /// <summary>Heads that are told of a slow chain after a long gap.</summary>
    public const int ToldMax = 256;

    /// <summary>Of any chain: all that are kept have about 10 MB of headers.</summary>
    private const int ToldOfAnyMax = 2_500;

    /// <summary>A subscriber to a faster chain may be away for as long.</summary>
    private static readonly TimeSpan AwayMax = TimeSpan.FromMinutes(8);

    private const int PageCount = 32;
    private const int PageBytes = 1 << 20;

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private long _sequence;
    private BlockId? _told;
    private (long Sequence, BlockId? Block) _place;

    /// <summary>Where a new reader begins: an event of the log, and the highest block of the chain by then, if that is
    /// known.</summary>
    public (long Sequence, BlockId? Block) Place
    {
        get
        {
            lock (_lock) return _place;
        }
    }

    /// <summary>Ends when it is known which blocks are new, or fails if that cannot be found out.</summary>
    public Task Ready => _ready.Task;

    /// <summary>Heads that are told of a chain after a long gap.</summary>
    public static int ToldOf(ChainSpec chain) =>
        (int)Math.Clamp(chain.BlocksIn(AwayMax, ulong.MaxValue), ToldMax, ToldOfAnyMax);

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
                await TakeAsync(report);
                if (report.Sequence == 0)
                    await Task.Delay(RetryPause, time, cancellationToken);   // no silo serves the chain, and none waits
                hasFailed = false;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                // A silo has gone, or the store. What is new by then is told when they are back.
                if (!hasFailed) RpcLog.HeadsFailed(log, chain.ChainId, e);
                hasFailed = true;
                await Task.Delay(RetryPause, time, cancellationToken);
            }
        }
    }

    private async Task BeginAsync(IHeadGrain heads)
    {
        try
        {
            HeadsReport report = await heads.GetReport();
            _sequence = report.Sequence;
            _told = report.Stored;
            lock (_lock) _place = (Log.Last, _told);
            _ready.TrySetResult();
        }
        catch (Exception e)
        {
            _ready.TrySetException(e);
            throw;
        }
    }

    /// <summary>Tells the blocks between the one told last and the stored head.</summary>
    private async Task TakeAsync(HeadsReport report)
    {
        if (report.Stored is not { } stored || stored == _told) return;
        IBlockReaderGrain reader = grains.GetReader(chain.ChainId);
        await GoBackAsync(reader);
        ulong next = _told is { } told ? told.Number + 1 : report.From ?? stored.Number;
        if (next > stored.Number) return;
        ulong first = Math.Max(next, stored.Number - Math.Min(stored.Number, (ulong)ToldOf(chain.Spec) - 1));
        if (await ReadAsync(reader, first, stored) is not { } found) return;
        BlockId below = found[0].Below;
        if (first > next && _told is not null) Tell(Gap, new ToldGap(next, below).ToJson(), below);
        else if (_told is { } last && below != last) return;
        foreach ((BlockId block, _, byte[] header) in found) Tell(Head, header, block);
        _told = stored;
    }

    /// <summary>Finds the blocks that the chain has left, from one that was told down to where the two branches meet.</summary>
    /// <returns>Their headers, to be told as <see cref="Left"/>, or none; and the highest block that has stayed. Null if that
    /// cannot be found out.</returns>
    public static async Task<(byte[] Headers, BlockId? Stayed)?> FindLeftAsync(
        ChainSpec chain, IBlockReaderGrain reader, NamedBlocks blocks, BlockId? told)
    {
        List<byte[]> left = [];
        while (told is { } block && await reader.GetRank(block) is null)
        {
            if (left.Count == LeftMax || await reader.GetByHash(block.Hash) is not { } stored) return null;
            left.Add(await blocks.ReadHeaderAsync(chain, stored));
            told = block.Number == 0 ? null : new BlockId(block.Number - 1, stored.ParentHash);
        }

        left.Reverse();
        ArrayBufferWriter<byte> headers = new();
        for (int i = 0; i < left.Count; i++)
        {
            headers.Write(i == 0 ? "["u8 : ","u8);
            headers.Write(left[i]);
        }
        if (left.Count > 0) headers.Write("]"u8);
        return (headers.WrittenSpan.ToArray(), told);
    }

    /// <summary>Tells which blocks the chain has left since they were told.</summary>
    private async Task GoBackAsync(IBlockReaderGrain reader)
    {
        if (await FindLeftAsync(chain.Spec, reader, blocks, _told) is var (headers, stayed))
        {
            if (headers.Length > 0) Tell(Left, headers, stayed);
            _told = stayed;
        }
        else
        {
            Tell(Lost, [], null);
            _told = null;
        }
    }

    /// <param name="top">The highest block of the chain after this event.</param>
    private void Tell(string type, byte[] json, BlockId? top)
    {
        lock (_lock)
        {
            Log.Set($"{Log.Last}", type, json);   // each is a thing of its own
            _place = (Log.Last, top);
        }
    }

    /// <summary>The headers of these blocks; null if the chain changed since the report. Then the next one is on its
    /// way.</summary>
    private async Task<List<(BlockId Block, BlockId Below, byte[] Header)>?> ReadAsync(
        IBlockReaderGrain reader, ulong first, BlockId last)
    {
        List<(BlockId Block, BlockId Below, byte[] Header)> found = [];
        for (ulong next = first; next <= last.Number;)
        {
            BlockPage page = await reader.Read(new BlockPageQuery(next, last.Number, PageCount, PageBytes, TimeSpan.Zero));
            if (page.Blocks is []) return null;
            foreach (StoredPayload block in page.Blocks)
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
