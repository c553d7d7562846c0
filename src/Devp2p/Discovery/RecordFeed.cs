using System.Threading.Channels;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>
/// Delivers discovered records that pass the filter to a single reader, suppressing repeats for a while. Thread-safe.
/// </summary>
internal sealed class RecordFeed(DiscoveryOptions options, Func<NodeRecord, bool> filter)
{
    /// <summary>Maximum number of nodes tracked: more than are discovered in one repeat interval.</summary>
    private const int SeenMax = 8_192;

    private readonly Lock _gate = new();
    private readonly LruTable<Hash32, (ulong Seq, TimeSpan Until)> _seen = new(SeenMax);
    private readonly Channel<NodeRecord> _channel = Channel.CreateBounded<NodeRecord>(options.FoundMax);

    public ChannelReader<NodeRecord> Reader => _channel.Reader;

    public void Offer(IEnumerable<NodeRecord> records, TimeSpan now)
    {
        foreach (NodeRecord record in records)
        {
            if (IsSeen(record, now) || !filter(record)) continue;   // the filter is caller code, so run it outside the lock
            if (!_channel.Writer.TryWrite(record))
            {
                Metrics.Refused(nameof(options.FoundMax));
                continue;
            }

            Metrics.Found();
            lock (_gate) _seen.Set(record.Id, (record.Seq, now + options.RepeatTime));
        }
    }

    public void End() => _channel.Writer.TryComplete();

    private bool IsSeen(NodeRecord record, TimeSpan now)
    {
        lock (_gate)
            return _seen.TryGet(record.Id, out (ulong Seq, TimeSpan Until) seen) && seen.Seq >= record.Seq && seen.Until > now;
    }
}
