using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>An <see cref="OpNodeQueue"/>, an op-node and the stored chain, in virtual time.</summary>
internal sealed class OpNodeWorld
{
    private readonly List<BlockId> _chain = DevnetBlocks.Ids;
    private readonly HashSet<Hash32> _left = [];
    private readonly bool _isSilent;
    private readonly OpNodeKind _kind;

    /// <param name="kind">The program.</param>
    /// <param name="has">Newest block that its execution client has.</param>
    /// <param name="seen">Height at which it was seen last.</param>
    /// <param name="isSilent">True if it does not say what that client has.</param>
    public OpNodeWorld(OpNodeKind kind, int has, ulong? seen = null, bool isSilent = false)
    {
        (_kind, _isSilent, Node) = (kind, isSilent, new OpNodeModel(_chain[0], kind));
        for (int n = 1; n <= has; n++)
        {
            Node.Take(_chain[n], _chain[n - 1].Hash);
            Node.Work();
        }

        Node.Restart();
        Queue = new OpNodeQueue(Now, seen);
    }

    public Instant Now { get; private set; } = (Instant)DateTimeOffset.UnixEpoch;

    public OpNodeModel Node { get; }

    public OpNodeQueue Queue { get; }

    public ulong Top { get; set; } = 460;

    public bool IsAtTip => Queue.Status.State == NodeState.AtTip && Node.Executed == _chain[(int)Top];

    /// <summary>Time that it takes to read L1 after a reset.</summary>
    public TimeSpan ResetTime { get; init; } = TimeSpan.FromSeconds(10);

    public BlockId At(ulong number) => _chain[(int)number];

    /// <summary>L1 goes back, and the chain gets other blocks from a height on.</summary>
    public void Reorganise(int first)
    {
        for (int n = first; n < _chain.Count; n++)
        {
            byte[] other = _chain[n].Hash.Bytes.ToArray();
            other[0]++;
            _left.Add(_chain[n].Hash);
            Node.Dead.Add(_chain[n].Hash);
            _chain[n] = new BlockId((ulong)n, new Hash32(other));
        }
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
        NodeStep step = Queue.Next(new NodeTip(_chain[(int)Top]), Now);
        Now += TimeSpan.FromMilliseconds(1);
        if (step is NodeStep.Wait wait) Now += wait.Most;
        else Queue.On(Carry(step), Now);
    }

    private NodeReply Carry(NodeStep step)
    {
        switch (step)
        {
            case NodeStep.Look:
                Node.Work();
                bool isSaying = _kind == OpNodeKind.OpNode || !_isSilent;
                if ((isSaying ? Node.Executed : Node.HasSafe ? Node.Head : null) is not { } head) return new NodeReply.Headless();
                CanonicalEntry? stands = head.Number <= Top ? new(head.Number, At(head.Number).Hash, TrustRank.Signed) : null;
                return new NodeReply.Looked(
                    new NodeHeads(head, Client: Node.Name) { Named = Node.Head ?? head },
                    NodeTip.PlaceOf(head, stands, _left.Contains(head.Hash)));
            case NodeStep.Compare compare:
                return _isSilent ? new NodeReply.Untold(compare.Number, At(compare.Number))
                    : new NodeReply.Compared(compare.Number, Node.At(compare.Number), At(compare.Number));
            case NodeStep.Push push:
                if (push.Parent is { } parent && parent != At(push.First - 1).Hash)
                    return new NodeReply.Pushed(null, 0, PushEnd.Detached);
                for (ulong n = push.First; n <= push.Last; n++) Node.Take(At(n), At(n - 1).Hash);
                return new NodeReply.Pushed(At(push.Last), (int)(push.Last - push.First) + 1);
            case NodeStep.Reset:
                if (Node.Reset()) Now += ResetTime;
                return new NodeReply.WasReset();
            default: throw new InvalidOperationException($"{step}");
        }
    }
}
