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
/// which reveals blocks that changed no head. Thread-safe.
/// </remarks>
internal sealed class ChainTips(IGrainFactory grains, PayloadSource payloads, TimeProvider time)
{
    /// <summary>Maximum size of the results that are kept for late followers. Streams reserve only what they send.</summary>
    private const long KeptBytesMax = 8 << 20;

    /// <summary>How long a result is shared.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<ulong, HeadWatch> _watches = [];
    private readonly Lock _lock = new();
    private readonly Dictionary<ReadKey, Task<ServedBlock[]>> _reads = [];
    private long _keptBytes;

    public HeadWatch HeadsOf(ulong chainId) => _watches.GetOrAdd(chainId, id => new HeadWatch(id, grains, time));

    /// <summary>Starts or joins a read. Use it only where an outdated empty result merely delays the stream.</summary>
    /// <param name="sequence">The sequence number of the follower's latest report.</param>
    /// <param name="descendant">The block to which the result must link.</param>
    public async Task<ServedPage> ReadAsync(ulong chainId, long sequence, ulong first, ulong last, BlockId descendant)
    {
        ServedBlock[] blocks = await JoinAsync(new ReadKey(chainId, sequence, first, descendant));
        return new ServedPage([.. blocks.TakeWhile(b => b.Block.Number <= last)]);
    }

    private Task<ServedBlock[]> JoinAsync(ReadKey key)
    {
        BlockPageQuery query = PageSize.Smallest.Query(key.First, key.Descendant.Number) with
        {
            IncludeCallers = true,
            Descendant = key.Descendant,
        };
        lock (_lock)
        {
            if (_reads.TryGetValue(key, out Task<ServedBlock[]>? known)) return known;
            Task<ServedBlock[]> reading = payloads.ReadAsync(key.ChainId, query);
            _reads[key] = reading;
            ExpireAsync(key, reading).Ignore();
            return reading;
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

    private readonly record struct ReadKey(ulong ChainId, long Sequence, ulong First, BlockId Descendant);
}
