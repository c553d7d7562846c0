using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.OpNode;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet;

/// <summary>Steps an <see cref="OpNodeDriver"/> against a simulated op-node and a stored chain.</summary>
internal sealed class OpNodeWorld : ListStore
{
    /// <summary>Time that it takes to read L1 after a reset.</summary>
    private static readonly TimeSpan s_reset = TimeSpan.FromSeconds(10);

    private readonly SimOpNodeCalls _calls;

    /// <param name="kind">The client implementation.</param>
    /// <param name="has">The execution client's latest block.</param>
    /// <param name="seen">The node's last known height.</param>
    /// <param name="isSilent">True if the node does not report its execution client's head.</param>
    public OpNodeWorld(OpNodeKind kind, int has, ulong? seen = null, bool isSilent = false)
    {
        Node = new OpNodeModel(Genesis, kind);
        _calls = new SimOpNodeCalls(Node, Reset) { IsSilent = isSilent };
        for (int n = 1; n <= has; n++)
        {
            Node.Take(Chain[n], Chain[n - 1].Hash);
            Node.Work();
        }

        Node.Restart();
        Driver = new OpNodeDriver(Now, seen);
    }

    public Instant Now { get; private set; } = (Instant)DateTimeOffset.UnixEpoch;

    public OpNodeModel Node { get; }

    public OpNodeDriver Driver { get; }

    /// <summary>Number of further resets that time out before they reach the node.</summary>
    public int LostResets { get; set; }

    public bool IsAtTip => Driver.Status.State == NodeState.AtTip && Node.Executed == At(Top);

    /// <summary>Simulates an L1 reorg that replaces the blocks from a height on.</summary>
    public override void Reorganise(int first)
    {
        Node.Dead.UnionWith(Chain.Skip(first).Select(static b => b.Hash));
        base.Reorganise(first);
    }

    /// <summary>Advances time until the node is at the tip.</summary>
    /// <returns>The elapsed time.</returns>
    public TimeSpan RunUntilTip()
    {
        Instant began = Now;
        do Step();
        while (!IsAtTip && Now - began < TimeSpan.FromMinutes(5));
        Assert.True(IsAtTip, $"{Driver.Status}, client at {Node.Executed}, head {Node.Head}");
        return Now - began;
    }

    public void RunFor(TimeSpan time)
    {
        for (Instant end = Now + time; Now < end;) Step();
    }

    private void Step()
    {
        NodeStep step = Driver.Next(new NodeSyncTarget(At(Top)), Now);
        Now += TimeSpan.FromMilliseconds(1);
        if (step is NodeStep.Wait wait)
        {
            Now += wait.Timeout;
        }
        else if (step is NodeStep.Reset && LostResets > 0)
        {
            LostResets--;
            Driver.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Timeout)), Now);
        }
        else
        {
            Driver.On(Do(step, _calls), Now);
        }
    }

    private TimeSpan Reset()
    {
        Node.Reset();
        Now += s_reset;
        return s_reset;
    }
}
