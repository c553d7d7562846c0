using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

public sealed class ReconnectStatusTests
{
    [Fact]
    public void Client_that_responds_is_no_longer_unreachable_while_OpSync_waits_for_another_driver()
    {
        Instant start = (Instant)new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
        Instant later = start + TimeSpan.FromSeconds(35);
        NodeSyncTarget tip = new(new BlockId(20, default));
        EngineDriver driver = new(new EngineDriverOptions { BlockTime = TimeSpan.FromSeconds(2) }, start);
        driver.Next(tip, start);
        driver.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable, "connection refused")), start);
        Assert.Equal(NodeState.Unreachable, driver.Status.State);

        driver.Next(tip, later);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(new BlockId(3, default)), HeadRelation.Canonical), later);
        driver.Next(tip, later);

        Assert.Equal(NodeState.Starting, driver.Status.State);
    }
}
