using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Chains;

public sealed class ChainCoreTests
{
    private const string ChainIsFull =
        "The chain has reached its limit of 512 open ranges, which all callers share. Wait until one ends.";

    private readonly ChainRig _rig = new();
    private readonly ChainDecision _decision = new();

    private ChainCore Core => _rig.Core;

    /// <summary>The purposes are stored.</summary>
    [Theory]
    [InlineData(null, RangeKind.Posted)]
    [InlineData("node/stream/1..256/", RangeKind.Chunk)]
    [InlineData("node/stream", RangeKind.NodeBackfill)]
    [InlineData("head/claim", RangeKind.HeadGap)]
    [InlineData("genesis", RangeKind.OnDemand)]
    public void Purpose_determines_the_kind(string? purpose, RangeKind kind) => Assert.Equal(kind, RangePurpose.KindOf(purpose));

    [Theory]
    [InlineData(511, 512, null, null)]
    [InlineData(512, 0, null, ChainIsFull)]
    [InlineData(512, 511, "head", null)]
    [InlineData(0, 512, "head", ChainIsFull)]
    [InlineData(0, 512, "node/another", ChainIsFull)]
    [InlineData(0, 512, "head/Chain", null)]
    public void Posted_and_internal_ranges_have_separate_limits_and_the_head_has_none(
        int posted, int own, string? purpose, string? refusal)
    {
        for (int i = 0; i < posted; i++) _rig.Open(1, 9);
        for (int i = 0; i < own; i++) _rig.Open(1, 9, $"node/{i}");

        Assert.Equal(refusal, Core.CheckCapacity(RangePurpose.KindOf(purpose), "a"));
    }

    [Theory]
    [InlineData("a", "The token 'a' has reached its limit, with 256 open ranges")]
    [InlineData("", "The caller without a token has reached its limit, with 256 open ranges")]
    public void Caller_that_takes_every_range_it_can_leaves_others_their_share(string caller, string refusal)
    {
        Assert.Equal((256, 64, 64), (Fill(caller), Fill("b"), Fill("c")));
        Assert.StartsWith(refusal, Core.CheckCapacity(RangeKind.Posted, caller), StringComparison.Ordinal);

        int Fill(string name)
        {
            int count = 0;
            for (; Core.CheckCapacity(RangeKind.Posted, name) is null; count++) _rig.Post(name);
            return count;
        }
    }

    [Fact]
    public void Shared_range_counts_for_each_owner_until_it_withdraws()
    {
        OpenRange[] ranges = [.. Enumerable.Range(0, 256).Select(_ => _rig.Post("a"))];
        foreach (OpenRange range in ranges.Take(64))
            Core.Join(range, ChainRig.Request(1, 9) with { Caller = "b" }, _rig.Now, _decision);
        Assert.NotNull(Core.CheckCapacity(RangeKind.Posted, "b"));

        Core.Execute(ranges[0].Id, new CallerCommand(RangeAction.Cancel, "b"), _decision);

        Assert.Null(Core.CheckCapacity(RangeKind.Posted, "b"));
    }

    [Fact]
    public void Range_whose_write_fails_is_not_open()
    {
        Core.Open("r", ChainRig.Request(1, 9), _rig.Now, _decision);

        Core.OnWriteFailed(_decision);

        Assert.Empty(Core.State.Ranges);
    }

    [Fact]
    public void Completed_range_is_replaced_by_its_hold_in_one_write()
    {
        OpenRange range = _rig.Open(101, 200);

        Core.Close(range.Id, new RangeProgress { ReadableUntil = _rig.Now.Wall.AddMinutes(30) }, _rig.Now, _decision);

        Assert.True(_decision.MustWrite);
        Assert.Equal([(101UL, HoldKind.CompletedRange)], Core.Holds.All.Select(static h => (h.First, h.Kind)));
        Assert.Equal([range.Id], Core.State.Ended);
    }

    [Theory]
    [InlineData("node/a", false, true)]
    [InlineData("node/a", true, false)]
    [InlineData("head/Chain", false, false)]
    [InlineData(null, false, false)]
    public void Only_a_node_backfill_ends_unless_it_is_posted_again(string? purpose, bool isReposted, bool isCanceled)
    {
        OpenRange range = _rig.Open(1, 9, purpose);
        Core.Poll(range, _rig.Now, new ChainDecision());
        _rig.Pass(2);
        if (isReposted) Core.Join(range, ChainRig.Request(1, 9, purpose), _rig.Now, new ChainDecision());
        _rig.Pass(2);

        Core.Poll(range, _rig.Now, _decision);

        Assert.Equal(isCanceled, Assert.Single(_decision.Commands) is ChainCommand.Cancel);
    }

    [Fact]
    public void Chunk_accepts_no_command_even_from_an_administrator()
    {
        CallerCommand command = new(RangeAction.Cancel, "a", IsAdministrator: true, IsForced: true);

        Assert.Equal(RangeCommandResult.Forbidden, Core.Execute(_rig.OpenChunk(1).Id, command, _decision));
    }

    [Fact]
    public void Caller_at_its_limit_of_chunks_waits_and_another_does_not()
    {
        for (ulong i = 0; i < 16; i++) _rig.OpenChunk(1 + (256 * i));

        Assert.Equal(StreamWaitCause.Limit, Core.Chunks.CheckAdmission(ChainRig.Key(9_001), "a", isLookAhead: false, _rig.Now));
        Assert.Null(Core.Chunks.CheckAdmission(ChainRig.Key(9_001), "b", isLookAhead: false, _rig.Now));
    }
}
