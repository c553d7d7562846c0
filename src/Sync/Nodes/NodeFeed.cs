using OpSync.Codec.Primitives;
using OpSync.Sync.Asking;

namespace OpSync.Sync.Nodes;

/// <summary>Decides how one node is brought to the tip and kept there. Asked for a step, told what became of it.</summary>
public abstract class NodeFeed(Instant now)
{
    /// <summary>Longest pause after a failure.</summary>
    public static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PauseFirst = TimeSpan.FromSeconds(1);

    private readonly Instant _start = now;
    private RateMeter _rate;
    private BlockId? _named;
    private BlockId? _calledInvalid;   // in an answer to this feed, by the version that runs now
    private (BlockId?, BlockId?) _settled;
    private bool _tellsExecuted, _isAway;
    private TimeSpan _pause;
    private Instant _restsUntil;

    /// <summary>How the node stands.</summary>
    public NodeStatus Status { get; private set; } = new(NodeState.Starting, "", now);

    /// <summary>The node's head, as far as known: the newest block that it has executed. Where it does not say that, the one that
    /// it names.</summary>
    public BlockId? Head { get; protected set; }

    /// <summary>Its safe and its finalized block, as it said or accepted last; null where it has none, or does not say.</summary>
    public virtual (BlockId? Safe, BlockId? Finalized) Settled => _settled;

    /// <summary>What it names, has executed, refuses and does not tell, each with its time.</summary>
    public NodeFacts Facts { get; private set; } = NodeFacts.None;

    /// <summary>The program that the node runs, empty if it does not say; null before it was asked.</summary>
    public string? Client { get; private set; }

    /// <summary>Where it answers; null if nobody knows.</summary>
    public NodeServer? Server { get; private set; }

    /// <summary>What it says of its program; null before it was asked.</summary>
    public NodeProgram? Program { get; private set; }

    /// <summary>The block that the node called invalid, or null.</summary>
    public BlockId? Refused { get; protected set; }

    /// <summary>What the chain is to hear of it: where it waits for blocks, and what it calls invalid. A node that is away waits
    /// nowhere. What it refused before this feed began, or as another version, is not said again: it may have been
    /// upgraded.</summary>
    public (BlockId? Executed, BlockId? Refused) Word =>
        (_isAway ? null : Facts.Executed?.Block, Refused == _calledInvalid ? Refused : null);

    /// <summary>How often it came back after it could not be reached. It may have another configuration then, and know a fork
    /// that it did not know.</summary>
    public int Returns { get; protected set; }

    /// <summary>Why it did, in its own words.</summary>
    protected string RefusedWhy { get; set; } = "";

    /// <summary>What it does not tell, or null.</summary>
    protected string? Untold { get; set; }

    /// <summary>True if nobody else drives the node, as far as that was tried.</summary>
    public virtual bool IsAlone => false;

    /// <summary>What is to be done next.</summary>
    /// <param name="tip">How far the node can be brought; null if nothing is stored.</param>
    public NodeStep Next(NodeTip? tip, Instant now)
    {
        if (now < _restsUntil) return new NodeStep.Wait(_restsUntil - now, IsForNews: false);
        return Decide(tip, now);
    }

    /// <summary>What became of the last step.</summary>
    public void On(NodeReply reply, Instant now)
    {
        ulong? before = Head?.Number;
        if (reply is NodeReply.Failed { Answer.Status: NodeStatusCode.Unreachable }) _isAway = true;
        else if (reply is NodeReply.Looked && _isAway) (_isAway, Refused, Returns) = (false, null, Returns + 1);
        if (reply is NodeReply.Looked { Heads: var heads })
        {
            if (heads.Program?.Version != Program?.Version) _calledInvalid = null;
            (Client, Server, Program, _named, _tellsExecuted) =
                (heads.Client, heads.Server, heads.Program, heads.Named, heads.TellsExecuted);
            _settled = (heads.Safe, heads.Finalized);
        }
        else if (reply is NodeReply.Headless) _named = null;
        Take(reply, now);
        NodeAnswer? answer = (reply as NodeReply.Pushed)?.Answer ?? (reply as NodeReply.Chosen)?.Answer;
        if (answer?.Status == NodeStatusCode.Invalid) _calledInvalid = Refused;
        Facts = Facts.Become(
            _named, _tellsExecuted ? Head : null, Refused is { } refused ? (refused, RefusedWhy) : null, Untold, now);
        if (Head?.Number > before) _rate.Add(now - _start, (long)(Head.Value.Number - before.Value), 0);
    }

    /// <summary>Blocks per second by which the head moves.</summary>
    public double SpeedAt(Instant now)
    {
        _rate.Advance(now - _start);
        return _rate.Blocks;
    }

    /// <summary>As <see cref="On"/>.</summary>
    protected abstract void Take(NodeReply reply, Instant now);

    /// <summary>As <see cref="Next"/>, after a pause is over.</summary>
    protected abstract NodeStep Decide(NodeTip? tip, Instant now);

    /// <summary>Sets the status.</summary>
    protected void Say(NodeState state, string text, Instant now) =>
        Status = new NodeStatus(state, text, state == Status.State ? Status.Since : now);

    /// <summary>Sets the status, and leaves the node alone for a while.</summary>
    /// <param name="pause">How long; if it is not given, longer each time until <see cref="Moved"/>.</param>
    protected void Rest(NodeState state, string text, Instant now, TimeSpan? pause = null)
    {
        Say(state, text, now);
        if (pause is null) _pause = _pause == default ? PauseFirst : _pause * 2 > PauseMax ? PauseMax : _pause * 2;
        _restsUntil = now + (pause ?? _pause);
    }

    /// <summary>The node took something: the next failure is a new one.</summary>
    protected void Moved() => _pause = default;
}
