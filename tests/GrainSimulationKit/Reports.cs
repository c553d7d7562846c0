using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>
/// Reports request outcomes to ranges and peers as the silo does: in sequential batches with up to 3 attempts each.
/// </summary>
internal sealed class Reports(GrainWorld world)
{
    private const int BatchMax = 64, TriesMax = 3;
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(2), RetryAfter = TimeSpan.FromMilliseconds(250);

    private readonly Guid _sender = new(world.Chance.Next(), 1, 0, new byte[8]);
    private readonly Dictionary<RangeKey, List<FetchReply>> _replies = [];
    private readonly Dictionary<PeerKey, List<CompletedRequest>> _ends = [];
    private long _sequence;

    public void Post(RangeKey range, FetchReply reply) => Post(
        _replies, range, reply, (items, _) => world.Silo.Grains.GetRange(range).Deliver(new ReplyBatch(range.Generation, items)));

    public void Post(PeerKey peer, CompletedRequest end) => Post(
        _ends, peer, end,
        (items, sequence) => world.Silo.Grains.GetPeer(peer.Value).Report(new OutcomeBatch(items, _sender, sequence)));

    private void Post<TKey, TItem>(Dictionary<TKey, List<TItem>> lanes, TKey key, TItem item, Func<TItem[], long, Task> send)
        where TKey : notnull
    {
        if (lanes.TryGetValue(key, out List<TItem>? waiting))
        {
            waiting.Add(item);
            return;
        }

        List<TItem> lane = lanes[key] = [item];
        world.Scheduler.After(Linger, () => _ = EmptyAsync());

        async Task EmptyAsync()
        {
            while (lane.Count > 0)
            {
                TItem[] batch = [.. lane.Take(BatchMax)];
                lane.RemoveRange(0, batch.Length);
                long sequence = ++_sequence;
                await world.TryAsync(() => send(batch, sequence), RetryAfter, TriesMax);
                if (lane.Count < BatchMax) await Task.Delay(Linger, world.Time);
            }

            lanes.Remove(key);
        }
    }
}
