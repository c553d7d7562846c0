using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Shares the waits and reads of a gateway's followers, so that a new block costs the same for any number.</summary>
/// <remarks>
/// A read is shared only for one state of the heads, so a follower that was woken never gets an earlier result. It also expires,
/// which reveals blocks that changed no head, and those whose notification was lost. Thread-safe.
/// </remarks>
internal sealed class ChainTips(IGrainFactory grains, PayloadSource payloads, TimeProvider time)
{
    /// <summary>Maximum size of the results that are kept for late followers. Streams reserve only what they send.</summary>
    private const long KeptBytesMax = 8 << 20;

    /// <summary>How long a result is shared. This is also the polling interval of followers that nothing wakes.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<ulong, HeadWatch> _watches = [];
    private readonly Lock _lock = new();
    private readonly Dictionary<ReadKey, SharedRead> _reads = [];
    private long _keptBytes;

    public HeadWatch HeadsOf(ulong chainId) => _watches.GetOrAdd(chainId, id => new HeadWatch(id, grains, time));

    /// <summary>Starts or joins a read. Use it only where an outdated empty result merely delays the stream.</summary>
    /// <param name="sequence">The sequence number of the follower's latest report.</param>
    /// <param name="descendant">The block to which the result must link; null for the canonical chain.</param>
    public SharedRead Read(ulong chainId, long sequence, ulong first, BlockId? descendant)
    {
        ReadKey key = new(chainId, sequence, first, descendant);
        BlockPageQuery query = PageSize.Smallest.Query(first, descendant?.Number ?? long.MaxValue) with
        {
            IncludeCallers = descendant is not null,
            Descendant = descendant,
        };
        lock (_lock)
        {
            if (_reads.TryGetValue(key, out SharedRead? known)) return known;
            SharedRead read = new(payloads.ReadAsync(chainId, query));
            _reads[key] = read;
            read.Expired = ExpireAsync(key, read.Blocks);
            return read;
        }
    }

    private async Task ExpireAsync(ReadKey key, Task<ServedBlock[]> reading)
    {
        await Task.WhenAny(reading);   // the followers get a failure from the read itself
        reading.Ignore();
        if (reading.IsCompletedSuccessfully)
        {
            long bytes = (await reading).Sum(static b => (long)b.Wire.Length);
            bool fits = Interlocked.Add(ref _keptBytes, bytes) <= KeptBytesMax;
            if (fits || bytes == 0) await Task.Delay(Lifetime, time);
            Interlocked.Add(ref _keptBytes, -bytes);
        }

        lock (_lock) _reads.Remove(key);
    }

    /// <summary>One read for all followers at a height.</summary>
    internal sealed class SharedRead(Task<ServedBlock[]> blocks)
    {
        public Task<ServedBlock[]> Blocks => blocks;

        /// <summary>Completes when the next equal request reads the store again.</summary>
        public Task Expired { get; set; } = Task.CompletedTask;

        /// <summary>Returns the blocks up to a follower's last height.</summary>
        public async Task<ServedPage> TakeAsync(ulong last) => new([.. (await blocks).TakeWhile(b => b.Block.Number <= last)]);
    }

    private readonly record struct ReadKey(ulong ChainId, long Sequence, ulong First, BlockId? Descendant);
}
