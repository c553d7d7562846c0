using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>Runs a range with known hashes in virtual time, on silos that each commit one group at a time.</summary>
internal sealed class SiloModel
{
    private static readonly TimeSpan CommitTime = TimeSpan.FromMilliseconds(200);

    private readonly PriorityQueue<Action, (TimeSpan At, long Order)> _due = new();
    private readonly Dictionary<PeerKey, (Writer Writer, TimeSpan Latency)> _peers = [];
    private readonly RangeSync _core;
    private readonly int _blockSize;
    private TimeSpan _now;
    private TimeSpan _wakeAt = TimeSpan.MaxValue;
    private long _order;

    /// <summary>Each silo has two peers, and each silo's peers are slower than those of the one before.</summary>
    public SiloModel(int silos, int blocks, int blockSize, int inFlightMax)
    {
        _blockSize = blockSize;
        for (int silo = 0; silo < silos; silo++)
        {
            Writer writer = new($"silo-{silo}");
            TimeSpan latency = TimeSpan.FromMilliseconds(4 + (4 * silo));
            _peers[new PeerKey($"a{silo}")] = (writer, latency);
            _peers[new PeerKey($"b{silo}")] = (writer, latency);
        }

        WindowShare total = new((128L << 20) - ByteBudget.Reserve, WindowShares.BlocksDefault);
        RangeSyncOptions options = new RangeSyncOptions().ForCluster(silos, total);
        _core = new RangeSync(Script.Target(1, (ulong)blocks), options, [], seed: 1);
        Step(new RangeEvent.HashesKnown(
            (ulong)blocks, [.. Enumerable.Range(0, blocks).Select(i => TestChain.Hash((ulong)(blocks - i)))]));
        Step(new RangeEvent.PeersChanged([.. _peers.Keys.Select(p => new AvailablePeer(p, inFlightMax, Headers: true))]));
        while (_core.Result == RangeResult.None && _due.TryDequeue(out Action? next, out (TimeSpan At, long Order) key))
        {
            _now = key.At;
            next();
        }

        Assert.Equal(RangeResult.Complete, _core.Result);
        BlocksPerSecond = blocks / _now.TotalSeconds;
        BlocksPerExchange = (double)blocks / Exchanges;
    }

    public double BlocksPerSecond { get; }

    public double BlocksPerExchange { get; }

    private int Exchanges { get; set; }

    private void After(TimeSpan delay, Action action) => _due.Enqueue(action, (_now + delay, _order++));

    private void Step(RangeEvent input)
    {
        RangeCommands todo = _core.Step(input, _now);
        foreach (RequestBatch batch in todo.Requests)
        {
            (PeerKey peer, BlockRequest[] items) = (batch.Peer, [.. batch.Items]);
            (Writer writer, TimeSpan latency) = _peers[peer];
            Exchanges += 1 + items.Zip(items.Skip(1)).Count(static pair => pair.First.Number != pair.Second.Number + 1);
            if (_core.SiloOf(peer) is null) After(TimeSpan.Zero, () => Step(new RangeEvent.PeerLocated(peer, writer.Name)));
            After(latency, () => Respond(peer, items));
        }

        if (todo.WakeAt >= _wakeAt) return;
        _wakeAt = todo.WakeAt;
        After(_wakeAt - _now, Wake);
    }

    private void Wake()
    {
        if (_now < _wakeAt) return;
        _wakeAt = TimeSpan.MaxValue;
        Step(new RangeEvent.Tick());
    }

    /// <remarks>The anchor's block has no trusted hash, but a promotion would put it in the same queue.</remarks>
    private void Respond(PeerKey peer, BlockRequest[] items)
    {
        Writer writer = _peers[peer].Writer;
        FetchReply[] replies = Array.ConvertAll(items, i => new FetchReply(
            i.RequestId, peer, i.Number, FetchOutcome.Good, TestChain.Block(i.Number, size: _blockSize),
            IsQueued: i.Trusted != default));
        foreach (FetchReply reply in replies) writer.Queue.Enqueue(new StoreAck(reply.Block!.Value.Id, null));
        Step(new RangeEvent.Replied(replies));
        if (!writer.IsCommitting) Commit(writer);
    }

    private void Commit(Writer writer)
    {
        List<StoreAck> group = [];
        while (group.Count < CommitGroup.BlocksMax && (long)group.Count * _blockSize < CommitGroup.BytesMax
            && writer.Queue.TryDequeue(out StoreAck ack))
        {
            group.Add(ack);
        }

        writer.IsCommitting = group.Count > 0;
        if (!writer.IsCommitting) return;
        After(CommitTime, () =>
        {
            Commit(writer);
            Step(new RangeEvent.Acknowledged(group));
        });
    }

    private sealed record Writer(string Name)
    {
        public Queue<StoreAck> Queue { get; } = new();

        public bool IsCommitting { get; set; }
    }
}
