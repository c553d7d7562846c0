using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>
/// Drives the range state machine step by step and records its commands. Hedged requests are off by default, because they have
/// their own tests.
/// </summary>
internal sealed class Script
{
    public Script(RangeTarget target, RangeSyncOptions? options = null, params BlockRun[] stored)
        : this(target, options, null, stored)
    {
    }

    public Script(RangeTarget target, RangeSyncOptions? options, string? network, BlockRun[] stored)
    {
        Core = new RangeSync(target, options ?? new RangeSyncOptions { HedgeShareMax = 0 }, stored, seed: 1, network);
        Step(new RangeEvent.Tick());
    }

    public Script(ulong first, ulong last, TrustRank rank = TrustRank.Finalized)
        : this(Target(first, last, rank: rank))
    {
    }

    public static RangeTarget Target(ulong first, ulong last, ulong? anchor = null, TrustRank rank = TrustRank.Finalized) =>
        new(new BlockRange(first, last), new Anchor(anchor ?? last, TestChain.Hash(anchor ?? last), rank));

    public RangeSync Core { get; }

    public TimeSpan Now { get; private set; } = TimeSpan.FromSeconds(100);

    public RangeStatus Status => Core.GetStatus(Now);

    public Dictionary<ulong, (PeerKey Peer, BlockRequest Item)> Open { get; } = [];

    public List<(PeerKey Peer, BlockRequest Item)> Asked { get; } = [];

    public List<(PeerKey Peer, ulong RequestId)> Cancelled { get; } = [];

    public List<BlockId> Promoted { get; } = [];

    public List<BlockId> Rejected { get; } = [];

    public List<MisbehaviorReport> Charges { get; } = [];

    public List<PeerKey> Proven { get; } = [];

    public List<HashConflict> Contradictions { get; } = [];

    public List<BlockRun> Stored { get; } = [];

    public RangeCommands Last { get; private set; } = null!;

    public TimeSpan WakeAt { get; private set; }

    public Script Step(RangeEvent e)
    {
        Last = Core.Step(e, Now);
        WakeAt = Last.WakeAt;
        Promoted.AddRange(Last.Promote);
        Rejected.AddRange(Last.Reject);
        Charges.AddRange(Last.Penalize);
        Proven.AddRange(Last.Proven);
        Contradictions.AddRange(Last.Conflicts);
        Stored.AddRange(Last.Stored);
        Cancelled.AddRange(Last.Cancel.SelectMany(c => c.RequestIds.Select(id => (c.Peer, id))));
        foreach (RequestBatch ask in Last.Requests)
        {
            foreach (BlockRequest item in ask.Items)
            {
                Open.Add(item.RequestId, (ask.Peer, item));
                Asked.Add((ask.Peer, item));
            }
        }

        return this;
    }

    public Script Peers(int inFlightMax, params string[] names) =>
        Step(new RangeEvent.PeersChanged([.. names.Select(n => new AvailablePeer(new PeerKey(n), inFlightMax))]));

    public Script Peers(params string[] names) => Peers(1_000, names);

    public Script Wait(TimeSpan time)
    {
        Now += time;
        return Step(new RangeEvent.Tick());
    }

    public (ulong Id, PeerKey Peer, BlockRequest Item)? FindOpen(ulong number, string? peer = null)
    {
        foreach ((ulong id, (PeerKey who, BlockRequest item)) in Open)
        {
            if (item.Number == number && (peer is null || who.Value == peer)) return (id, who, item);
        }

        return null;
    }

    public FetchReply Take(ulong number, FetchOutcome outcome, BlockRecord? block, string? peer = null)
    {
        (ulong Id, PeerKey Peer, BlockRequest Item)? open = FindOpen(number, peer);
        Assert.True(open is not null, $"No peer{(peer is null ? "" : $" ({peer})")} got a request for {number}.");
        Open.Remove(open.Value.Id);
        return new FetchReply(open.Value.Id, open.Value.Peer, number, outcome, block);
    }

    public Script Reply(params FetchReply[] replies) => Step(new RangeEvent.Replied(replies));

    public Script Good(ulong number, ulong fork = 0, string? peer = null, int size = 1_000) =>
        Reply(Take(number, FetchOutcome.Good, TestChain.Block(number, fork, size), peer));

    public Script Fail(ulong number, FetchOutcome outcome, string? peer = null) => Reply(Take(number, outcome, null, peer));

    public Script Ack(params ulong[] numbers) =>
        Step(new RangeEvent.Acknowledged([.. numbers.Select(n => new StoreAck(new BlockId(n, TestChain.Hash(n)), null))]));

    public Script Answer(ulong number, PromoteOutcome answer) =>
        Step(new RangeEvent.PromoteAnswered([new PromoteReply(new BlockId(number, TestChain.Hash(number)), answer)]));

    public string[] WhoWasAsked(ulong number) => [.. Asked.Where(a => a.Item.Number == number).Select(a => a.Peer.Value)];
}
