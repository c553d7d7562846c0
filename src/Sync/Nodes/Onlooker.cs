using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Looks where a node stands, and tells it nothing: somebody has paused it, or its op-supernode bears no second
/// driver.</summary>
public sealed class Onlooker : NodeFeed
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    /// <summary>An op-supernode leads its clients in jumps, and away and back when it replaces a block.</summary>
    private static readonly TimeSpan StillMax = TimeSpan.FromSeconds(30);

    private readonly NodeKind _kind;
    private Instant _movedAt;
    private bool _isLooked, _isHeard;

    /// <param name="kind">How it would take blocks.</param>
    /// <param name="refused">The block that it called invalid before, or null.</param>
    public Onlooker(NodeKind kind, BlockId? refused, Instant now) : base(now) =>
        (_kind, Refused, _movedAt) = (kind, refused, now);

    protected override void Take(NodeReply reply, Instant now)
    {
        (_isLooked, _isHeard) = (true, reply is NodeReply.Looked);
        switch (reply)
        {
            case NodeReply.Looked { Heads: var heads }:
                Untold = heads.TellsExecuted ? null : "What its execution client has executed.";
                if (heads.Unsafe != Head) (Head, _movedAt) = (heads.Unsafe, now);
                break;
            case NodeReply.Headless:
                Say(NodeState.Waiting, "It has just started and knows no heads yet.", now);
                break;
            case NodeReply.Failed failed:
                (NodeState state, string text) = NodeTrouble.Explain(_kind, failed.Answer, null);
                Say(state, text, now);
                break;
        }
    }

    protected override NodeStep Decide(NodeTip? tip, Instant now)
    {
        if (!_isLooked) return new NodeStep.Look();
        _isLooked = false;
        bool isLeft = tip?.Top.Number > Head?.Number && now - _movedAt >= StillMax;
        if (_isHeard && isLeft) Say(NodeState.Waiting, "Only its op-supernode may bring it on: look at that one.", now);
        else if (_isHeard) Say(NodeState.Standby, "Its op-supernode drives it. OpSync looks on, and never steps in.", now);
        return new NodeStep.Wait(LookEvery, IsForNews: false);
    }
}
