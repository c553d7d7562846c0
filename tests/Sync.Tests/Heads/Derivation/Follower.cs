using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Heads.Derivation;

/// <summary>The production reconciler with an in-memory store and backfill. All its calls complete synchronously.</summary>
internal sealed class Follower
{
    private readonly ChainSpec _chain;
    private readonly HashSet<Hash32> _depositOnly = [];
    private readonly SimHeadStore _store;
    private readonly SimHeadRanges _ranges;

    /// <param name="fetch">Returns a block if a peer serves it.</param>
    public Follower(BlockTree tree, Func<Hash32, L2BlockRef?> fetch)
    {
        _chain = tree.Chain;
        _store = new SimHeadStore(Rows, tree, _depositOnly);
        _ranges = new SimHeadRanges(Rows, fetch, _store.Call);
    }

    public StoredChain Rows { get; } = new();

    public PersistedHeadState Persisted { get; private set; } = new();

    public HeadReconciler Reconciler { get; private set; } = null!;

    public ChainHeads Heads => Reconciler.Heads;

    public void SetContent(Hash32 block, BlockContent content)
    {
        if (content == BlockContent.Deposits) _depositOnly.Add(block);
        if (content == BlockContent.ExecutingMessage) _store.ExecutingMessages.Add(block);
    }

    public void Start(FollowOptions options, Instant now, params string[] sources)
    {
        Reconciler = new HeadReconciler(_chain, options, _store, _ranges, WriteAsync, Persisted, now);
        Reconciler.Sources.SetSources(sources);
    }

    /// <summary>Erases all fork choice state except the finalized head, the finality mode and the branch of F5.</summary>
    public void Erase() => Persisted = Persisted with
    {
        Inputs = new ForkChoiceStore
        {
            Finalized = Persisted.Inputs.Finalized,
            HasSeenLiveL1 = Persisted.Inputs.Decisions.IsLive,
            Outdated = Persisted.Inputs.Outdated,
        },
    };

    public void ReceiveGossip(L2BlockRef block, Instant now)
    {
        Rows.AppendGossiped(block, Reconciler.RequiresAncestryCheck);
        Reconciler.OnSignedBlockAsync(block, now).AsTask().GetAwaiter().GetResult();
    }

    /// <summary>Runs a reconcile pass, and another if a backfill completes, as the grain does.</summary>
    public void Tick(Instant now)
    {
        for (int pass = 0; pass < 3; pass++)
        {
            Reconciler.TickAsync(now).AsTask().GetAwaiter().GetResult();
            if (!_ranges.Advance()) return;
            Reconciler.Wake();
        }
    }

    private ValueTask WriteAsync(PersistedHeadState record)
    {
        Persisted = record;
        return default;
    }
}
