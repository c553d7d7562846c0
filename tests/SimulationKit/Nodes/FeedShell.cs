using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Around a production <see cref="NodeFeed"/>, small stand-ins for a node's grain and the silo's link. Any chain can
/// stand behind it.</summary>
/// <param name="chain">The chain as the service knows it.</param>
/// <param name="world">Time, chance and the rules of the world.</param>
/// <param name="name">The node's name in the trace.</param>
/// <param name="delay">Time of a call.</param>
public abstract class FeedShell(IFedChain chain, IFeedWorld world, string name, TimeSpan delay)
{
    private int _life;
    private bool _isListening;

    public NodeFeed Queue { get; private set; } = null!;

    /// <summary>Called after each step.</summary>
    public Action Stepped { get; init; } = static () => { };

    /// <summary>Called when the node needs blocks that are not stored.</summary>
    public Action<NodeStep.Fetch> Ordered { get; init; } = static _ => { };

    /// <summary>Lives of the node that have ended.</summary>
    public int Deaths { get; set; }

    /// <summary>True while it can be reached.</summary>
    public bool IsUp { get; set; } = true;

    /// <summary>A block that the node called invalid: all that outlives the service.</summary>
    public BlockId? Refused { get; set; }

    /// <summary>The service begins to feed the node.</summary>
    public void Start()
    {
        _life++;
        Queue = MakeQueue(world.Agenda.Steady);
        After(TimeSpan.Zero, Go);
    }

    /// <summary>The service dies.</summary>
    public void Stop() => _life++;

    /// <summary>The chain has news.</summary>
    public void Hear()
    {
        if (!_isListening) return;
        _isListening = false;
        _life++;
        Go();
    }

    protected IFeedWorld World => world;

    protected abstract NodeFeed MakeQueue(Instant now);

    /// <summary>Does what was decided.</summary>
    /// <param name="said">The safe head that the trusted source had named when it was.</param>
    /// <returns>The answer, and how long the node needs for it beside the call itself.</returns>
    protected abstract (NodeReply Reply, TimeSpan Time) Carry(NodeStep step, BlockId? said);

    protected BlockId? Vouched(BlockId? block, TrustRank rank) =>
        block is { } named && (named == chain.Genesis || NodeTip.Has(named, chain.At(named.Number), rank)) ? block : null;

    /// <summary>The stored block of a height, or null.</summary>
    protected BlockId? Stored(ulong number) => number == 0 ? chain.Genesis
        : chain.At(number) is { Rank: >= TrustRank.Signed } row ? new BlockId(row.Number, row.Hash) : null;

    /// <summary>What a block of the node is to the stored chain.</summary>
    protected StoredPlace PlaceOf(BlockId block) =>
        block == chain.Genesis ? StoredPlace.Canonical
            : NodeTip.PlaceOf(block, chain.At(block.Number), chain.ParentOf(block.Hash) is not null);

    /// <summary>As the link hands stored blocks over: in one page, each one on the one before.</summary>
    /// <param name="take">The node's answer to a block with its parent.</param>
    protected NodeReply.Pushed Push(NodeStep.Push push, Func<BlockId, Hash32, NodeAnswer> take)
    {
        BlockId? last = null;
        int count = 0;
        for (ulong n = push.First; n <= push.Last; n++, count++)
        {
            if (chain.At(n) is not { Rank: >= TrustRank.Signed } row)
                return new NodeReply.Pushed(last, count, count == 0 ? PushEnd.Missing : PushEnd.Done);
            (BlockId id, Hash32 parent) = (new BlockId(n, row.Hash), chain.ParentOf(row.Hash)!.Value);
            if ((last?.Hash ?? push.Parent) is { } below && below != parent)
                return new NodeReply.Pushed(last, count, PushEnd.Detached);
            NodeAnswer answer = take(id, parent);
            if (answer.Status != NodeStatusCode.Valid) return new NodeReply.Pushed(last, count, PushEnd.Refused, answer, id);
            last = id;
        }

        return new NodeReply.Pushed(last, count);
    }

    private static NodeReply.Failed Unreachable() => new(new NodeAnswer(NodeStatusCode.Unreachable));

    private void Go()
    {
        BlockId? said = chain.Safe;
        NodeTip? tip = chain.Stored is { } top
            ? new NodeTip(top, Vouched(said, TrustRank.Safe), Vouched(chain.Finalized, TrustRank.Finalized)) : null;
        NodeStep step = Queue.Next(tip, world.Agenda.Steady);
        if (step is NodeStep.Wait wait)
        {
            _isListening = wait.IsForNews;
            After(wait.Most, () =>
            {
                _isListening = false;
                Go();
            });
            return;
        }

        // The chain may change before the node hears of anything.
        After(world.Short(), () =>
        {
            int deaths = Deaths;
            if (step is NodeStep.Fetch fetch) Ordered(fetch);
            (NodeReply reply, TimeSpan time) = !IsUp ? (Unreachable(), TimeSpan.Zero)
                : step is NodeStep.Fetch ? (new NodeReply.Ordered("They are being fetched."), TimeSpan.Zero) : Carry(step, said);
            world.Trace.Add(world.Agenda.Now, name, detail: (step, reply));
            After(delay + time, () =>
            {
                Queue.On(deaths == Deaths ? reply : Unreachable(), world.Agenda.Steady);
                Refused = Queue.Refused;
                Stepped();
                Go();
            });
        });
    }

    private void After(TimeSpan time, Action act)
    {
        int life = _life;
        world.Agenda.AfterAnyway(time, () =>
        {
            if (life == _life) act();
        });
    }
}
