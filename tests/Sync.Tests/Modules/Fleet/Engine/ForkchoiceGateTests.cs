using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Proposals that no correct driver makes. The client has head 100 and finalized block 50, and was sent 110.</summary>
public sealed class ForkchoiceGateTests
{
    private readonly ListStore _chain = new();
    private readonly List<string> _violations = [];
    private readonly ClientHeads _heads = new();
    private readonly ForkchoiceGate _gate;

    public ForkchoiceGateTests()
    {
        _gate = new ForkchoiceGate(_heads, _violations.Add);
        NodeHeads client = new(_chain.At(100), _chain.At(60), _chain.At(50), Client: ClientName.Reth);
        _heads.OnHeads(new NodeStepResult.HeadsReported(client, HeadRelation.Canonical), blocks: null);
    }

    private NodeSyncTarget Target => new(_chain.At(200), _chain.At(150), _chain.At(90));

    [Theory]
    [InlineData(110, 90, 110, 90)]
    [InlineData(50, 50, 50, 50)]
    [InlineData(111, 55, null, 55)]     // safe above the head
    [InlineData(52, 55, null, 55)]      // safe below finalized
    [InlineData(110, 91, 110, null)]    // finalized before fork choice has finalized it
    [InlineData(110, 49, 110, null)]    // the client's finalized block would fall
    [InlineData(49, 48, null, null)]
    public void Inconsistent_tag_is_dropped_and_the_head_is_still_sent(int safe, int finalized, int? sentSafe, int? sentFinalized)
    {
        NodeStep.ProposeForkchoice proposal = new(_chain.At(110), new HeadTags(At(safe), At(finalized)));

        NodeStep.UpdateForkchoice? update = _gate.Build(proposal, FollowingAt(110), Target);

        Assert.Equal(new NodeStep.UpdateForkchoice(_chain.At(110), At(sentSafe), At(sentFinalized)), update);
        Assert.Equal(new[] { sentSafe, sentFinalized }.Count(static sent => sent is null), _violations.Count);
    }

    [Fact]
    public void Sibling_of_the_head_is_not_sent_as_safe()
    {
        DriverState state = FollowingAt(110);
        BlockId head = _chain.At(110);
        _chain.Reorganise(110);

        NodeStep.UpdateForkchoice? update = _gate.Build(new(head, new HeadTags(_chain.At(110), null)), state, Target);

        Assert.Equal(new NodeStep.UpdateForkchoice(head, null, null), update);
        Assert.Single(_violations);
    }

    [Fact]
    public void Tags_are_not_sent_without_a_trusted_source_or_on_the_tip_path()
    {
        NodeStep.ProposeForkchoice proposal = new(_chain.At(110), new HeadTags(_chain.At(100), _chain.At(90)));

        NodeStep.UpdateForkchoice?[] updates =
        [
            _gate.Build(proposal, FollowingAt(110), new NodeSyncTarget(Target.Top)),
            _gate.Build(proposal with { Store = StoreAccess.None }, FollowingAt(110), Target),
        ];

        Assert.All(updates, static update => Assert.Equal((null, null), update!.Tags));
        Assert.Equal(4, _violations.Count);
    }

    /// <summary>Nethermind rejects crossed tags. They appear crossed if a poll reads only the finalized one.</summary>
    [Fact]
    public void Nethermind_is_not_sent_an_outdated_safe_block_below_its_finalized_one()
    {
        NodeHeads client = new(_chain.At(100), null, _chain.At(80), Client: ClientName.Nethermind) { AreTagsKnown = false };
        _heads.OnHeads(new NodeStepResult.HeadsReported(client, HeadRelation.Canonical), blocks: null);

        NodeStep.UpdateForkchoice? update = _gate.Build(new(_chain.At(110)), FollowingAt(110), new NodeSyncTarget(Target.Top));

        Assert.Equal((At(80), At(80)), update!.Tags);
    }

    [Fact]
    public void Update_with_an_inconsistent_head_is_not_built()
    {
        NodeStep.ProposeForkchoice sent = new(_chain.At(110));
        DriverState reorging = new DriverState.Reorging(new PayloadDeliveryCursor(sent.Head));
        DriverState elSync = new DriverState.ElSync(new ElSyncTracker(new EngineDriverOptions(), _heads, new SyncProgress()));
        (NodeStep.ProposeForkchoice Proposal, DriverState State)[] cases =
        [
            (sent, FollowingAt(109)),
            (sent, new DriverState.Unknown()),
            (sent, elSync),
            (sent with { KeepsHead = true }, FollowingAt(110)),
            (sent with { Store = StoreAccess.None }, reorging),
            (new(_chain.At(99)) { Store = StoreAccess.None }, FollowingAt(99)),
        ];

        Assert.All(cases, c => Assert.Null(_gate.Build(c.Proposal, c.State, Target)));
        Assert.Equal(cases.Length, _violations.Count);
    }

    [Fact]
    public void Driver_withholds_a_safe_block_that_a_faulty_confirmation_puts_above_the_head()
    {
        EngineDriver driver = RunUntilConfirmation(new EngineDriverOptions { OnViolation = _violations.Add });

        NodeStep step = driver.Next(Target, default);

        Assert.Equal(new NodeStep.UpdateForkchoice(_chain.At(132), _chain.At(90), _chain.At(90)), step);
        Assert.Contains("The safe block", Assert.Single(_violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Violation_fails_a_test_that_has_no_handler_for_it()
    {
        EngineDriver driver = RunUntilConfirmation(new EngineDriverOptions());

        Assert.Throws<InvalidOperationException>(() => driver.Next(Target, default));
    }

    /// <summary>Delivers one batch, up to block 132, and confirms block 150 as safe.</summary>
    private EngineDriver RunUntilConfirmation(EngineDriverOptions options)
    {
        EngineDriver driver = new(options with { IsSoleDriver = true }, default);
        NodeStepResult[] results =
        [
            new NodeStepResult.HeadsReported(_heads.Known!, HeadRelation.Canonical),
            new NodeStepResult.Compared(100, _chain.At(100), _chain.At(100)),
            new NodeStepResult.Pushed(_chain.At(132), 32),
            new NodeStepResult.Confirmed(new HeadTags(Target.Safe, Target.Finalized)),
        ];
        foreach (NodeStepResult result in results)
        {
            driver.Next(Target, default);
            driver.On(result, default);
        }

        return driver;
    }

    private BlockId? At(int? number) => number is { } height ? _chain.At((ulong)height) : null;

    private DriverState.Following FollowingAt(ulong delivered) => new(new PayloadDeliveryCursor(_chain.At(delivered)));
}
