using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>An <see cref="OpNodeDriver"/>, an op-node and the stored chain, step by step.</summary>
internal sealed class OpNodeWorld : ListStore
{
    /// <summary>Time that it takes to read L1 after a reset.</summary>
    private static readonly TimeSpan s_reset = TimeSpan.FromSeconds(10);

    private readonly SimOpNodeCalls _calls;

    /// <param name="kind">The program.</param>
    /// <param name="has">Newest block that its execution client has.</param>
    /// <param name="seen">Height at which it was seen last.</param>
    /// <param name="isSilent">True if it does not say what that client has.</param>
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
        Queue = new OpNodeDriver(Now, seen);
    }

    public Instant Now { get; private set; } = (Instant)DateTimeOffset.UnixEpoch;

    public OpNodeModel Node { get; }

    public OpNodeDriver Queue { get; }

    public bool IsAtTip => Queue.Status.State == NodeState.AtTip && Node.Executed == At(Top);

    /// <summary>L1 goes back, and the chain gets other blocks from a height on.</summary>
    public override void Reorganise(int first)
    {
        Node.Dead.UnionWith(Chain.Skip(first).Select(static b => b.Hash));
        base.Reorganise(first);
    }

    /// <summary>Lets time pass until it is at the tip.</summary>
    /// <returns>The time that it took.</returns>
    public TimeSpan RunUntilTip()
    {
        Instant began = Now;
        do Step();
        while (!IsAtTip && Now - began < TimeSpan.FromMinutes(5));
        Assert.True(IsAtTip, $"{Queue.Status}, client at {Node.Executed}, head {Node.Head}");
        return Now - began;
    }

    public void RunFor(TimeSpan time)
    {
        for (Instant end = Now + time; Now < end;) Step();
    }

    private void Step()
    {
        NodeStep step = Queue.Next(new NodeSyncTarget(At(Top)), Now);
        Now += TimeSpan.FromMilliseconds(1);
        if (step is NodeStep.Wait wait) Now += wait.Timeout;
        else Queue.On(Do(step, _calls), Now);
    }

    private TimeSpan Reset()
    {
        Node.Reset();
        Now += s_reset;
        return s_reset;
    }
}
