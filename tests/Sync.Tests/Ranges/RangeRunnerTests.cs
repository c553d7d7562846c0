using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>Tests the layer between the range state machine and its grain.</summary>
public sealed class RangeRunnerTests
{
    /// <summary>Request IDs restart at 1 in each activation.</summary>
    [Fact]
    public void Response_to_a_previous_activation_completes_no_current_request()
    {
        FakeRunnerHost world = new(count: 1);
        (PeerKey peer, BlockRequest asked) = Assert.Single(world.Asked);
        world.Runner.OnReplies([new FetchReply(asked.RequestId, peer, 1, FetchOutcome.NotFound, null)], isCurrent: false);
        Assert.Single(world.Asked);

        world.Runner.OnReplies([new FetchReply(asked.RequestId, peer, 1, FetchOutcome.NotFound, null)], isCurrent: true);
        Assert.Equal(2, world.Asked.Count);
    }

    [Fact]
    public void All_200_blocks_verified_in_one_step_are_promoted()
    {
        FakeRunnerHost world = new(count: 200);
        FetchReply[] replies = [.. world.Asked.Select(static a => new FetchReply(
            a.Item.RequestId, a.Peer, a.Item.Number, FetchOutcome.Good, TestChain.Block(a.Item.Number)))];
        world.Runner.OnReplies(replies, isCurrent: true);
        Assert.Equal(Enumerable.Range(1, 200), world.Promoted.Select(static b => (int)b.Number).Order());
    }

    private sealed class FakeRunnerHost : IRangeRunnerHost
    {
        public FakeRunnerHost(int count)
        {
            RangeSync core = new(Script.Target(1, (ulong)count), new RangeSyncOptions { HedgeShareMax = 0 }, [], seed: 1);
            Runner = new RangeRunner(core, this);
            Runner.Step(new RangeEvent.Tick());
            Runner.Step(new RangeEvent.PeersChanged(
                [.. new[] { "a", "b" }.Select(static n => new AvailablePeer(new PeerKey(n), 1_000))]));
        }

        public RangeRunner Runner { get; }

        public List<(PeerKey Peer, BlockRequest Item)> Asked { get; } = [];

        public List<BlockId> Promoted { get; } = [];

        public TimeSpan Now => TimeSpan.FromSeconds(100);

        public void Promote(BlockId[] blocks) => Promoted.AddRange(blocks);

        public void RequestBlocks(PeerKey peer, BlockRequest[] items, int priority, bool isUnproductive) =>
            Asked.AddRange(items.Select(i => (peer, i)));

        public WindowShare Claim(int priority, WindowShare wanted, long held) => wanted;

        public void Reject(BlockId block)
        {
        }

        public void ReportMisbehavior(MisbehaviorReport charge)
        {
        }

        public void CreditVerified(PeerKey peer, int blocks)
        {
        }

        public void Cancel(PeerKey peer, ulong[]? requestIds)
        {
        }

        public void OnStepped(RangeCommands done)
        {
        }

        public void Finish(RangeResult result)
        {
        }
    }
}
