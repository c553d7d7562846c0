using OpSync.Contracts.Heads;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Heads.Tip;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>A client is on another branch, and above a stored chain that is not growing.</summary>
public sealed class NodeBranchMonitorTests
{
    [Theory]
    [InlineData(true)]    // interop has replaced a block of the client's branch
    [InlineData(false)]   // OpSync has lost its sources, and may have missed a reorg
    public async Task Client_fails_after_the_grace_period_only_if_fork_choice_excludes_its_branch(bool isExcluded)
    {
        FakeTime time = new(TestChain.Right.Spec.TimeOf(20));
        TipBuffer tip = new();
        HeadsReport report = HeadsReport.Of(TestChain.Id, 1, FollowState.Live) with
        {
            Stored = TestChain.Right.IdAt(20),
            Excluded = isExcluded ? [TestChain.Wrong.IdAt(21)] : [],
        };
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(report));
        IGrainFactory grains = StubProxy.Of<IGrainFactory>((_, _) => heads);
        INodeLinks links = StubProxy.Of<INodeLinks>((_, arguments) => arguments switch
        {
            [ulong] => tip,
            [_, NodeStep.Compare { Number: var n }, _] =>
                Task.FromResult<NodeStepResult>(new NodeStepResult.Compared(n, TestChain.Wrong.IdAt(n), TestChain.Right.IdAt(n))),
            _ => (object)Task.FromResult<NodeSyncTarget?>(null),
        });
        using SyncTargetWatcher targets = new(grains, links, time);
        await targets.FindAsync(TestChain.Id);
        NodeBranchMonitor monitor = new(new NodeServices(links, targets, null!, null!, null!, null!, grains, time));
        NodeAddress client = new(TestChain.Id, NodeKind.Engine, new Uri("http://client.invalid"), JwtSecret: null);

        for (int second = 0; second < 6; second++)
        {
            await monitor.CheckAsync(client, TestChain.Right.Spec, TestChain.Wrong.IdAt(30), CancellationToken.None);
            Assert.Equal(isExcluded && second >= 3, monitor.IsExcluded);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        // After a restart, the stored exclusion holds before fork choice has responded, and without another grace period.
        using SyncTargetWatcher restarted = new(grains, links, time);
        NodeBranchMonitor next = new(new NodeServices(links, restarted, null!, null!, null!, null!, grains, time));
        if (monitor.Exclusion is { } stored) next.Restore(stored);
        for (ulong head = 31; head < 33; head++)
        {
            await next.CheckAsync(client, TestChain.Right.Spec, TestChain.Wrong.IdAt(head), CancellationToken.None);
            Assert.Equal((isExcluded, false), (next.IsExcluded, next.IsReorgedOut));
            await restarted.FindAsync(TestChain.Id);
        }

        foreach (NodeBranchMonitor either in (NodeBranchMonitor[])[monitor, next])
        {
            await either.CheckAsync(client, TestChain.Right.Spec, report.Stored, CancellationToken.None);
            Assert.Equal((false, null), (either.IsExcluded, either.Exclusion));
        }
    }
}
