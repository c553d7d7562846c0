using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Sync.Chains;

namespace OpSync.SimulationKit.Following;

/// <summary>
/// Hosts the production <see cref="HeadReconciler"/> for all simulations, with an in-memory store, backfill and persisted state.
/// Calls complete synchronously, and throw <see cref="IOException"/> while <see cref="Store"/> is unavailable.
/// </summary>
internal sealed class Follower
{
    private readonly ChainSpec _chain;
    private GossipLinkRule _links = new();

    /// <param name="fetch">Returns a block if a peer serves it.</param>
    /// <param name="rows">The block store. The default is an empty one.</param>
    /// <param name="depositOnly">The deposit-only blocks, if several followers share them.</param>
    public Follower(
        BlockTree tree, Func<Hash32, L2BlockRef?> fetch, StoredChain? rows = null, HashSet<Hash32>? depositOnly = null)
    {
        _chain = tree.Chain;
        Rows = rows ?? new StoredChain();
        DepositOnly = depositOnly ?? [];
        Store = new SimHeadStore(Rows, tree, DepositOnly);
        Ranges = new SimHeadRanges(Rows, fetch, Store.Call);
    }

    public StoredChain Rows { get; }

    /// <summary>The reconciler's view of <see cref="Rows"/>. Its faults also affect backfill calls and persistence.</summary>
    public SimHeadStore Store { get; }

    public SimHeadRanges Ranges { get; }

    public HashSet<Hash32> DepositOnly { get; }

    /// <summary>The state that the next <see cref="Start"/> loads.</summary>
    public PersistedHeadState Persisted { get; set; } = new();

    /// <summary>Runs after each write, to persist the other parts of the head grain's document.</summary>
    public Action? OnPersisted { get; init; }

    public HeadReconciler Reconciler
    {
        get => field ?? throw new InvalidOperationException("The follower has not been started.");
        private set;
    }

    public ChainHeads Heads => Reconciler.Heads;

    public void SetContent(Hash32 block, BlockContent content)
    {
        if (content == BlockContent.Deposits) DepositOnly.Add(block);
        if (content == BlockContent.ExecutingMessage) Store.ExecutingMessages.Add(block);
    }

    /// <summary>Starts a new process. Only the blocks, the ranges and <see cref="Persisted"/> survive, as in a crash.</summary>
    public void Start(FollowOptions options, Instant now, params string[] sources)
    {
        Store.CallsLeft = null;
        _links = new GossipLinkRule();
        Reconciler = new HeadReconciler(_chain, options, Store, Ranges, WriteAsync, Persisted, now);
        Reconciler.Sources.SetSources(sources);
    }

    /// <summary>Erases all fork choice state except the finalized head and the branch of F5.</summary>
    public void Erase() => Persisted = Persisted with
    {
        Inputs = new ForkChoiceStore
        {
            Finalized = Persisted.Inputs.Finalized,
            Outdated = Persisted.Inputs.Outdated,
        },
    };

    /// <summary>Stores a signed block and reports it to the reconciler.</summary>
    public void ReceiveGossip(L2BlockRef block, Instant now)
    {
        StoreGossip(block);
        ReportSigned(block, now);
    }

    /// <summary>Stores a signed block, as a silo does before it reports the block.</summary>
    public void StoreGossip(L2BlockRef block)
    {
        _links.SetExclusions(Reconciler.RequiresAncestryCheck, Heads.Rejected);
        bool isLinked = _links.TryAccept(block, out long version)
            || _links.TryAcceptAbove(block, Rows.Find(block.Id.Number - 1), version);
        Rows.Append(block.Id, block.ParentHash, isLinked ? TrustRank.Signed : TrustRank.Doubted);
    }

    /// <summary>Reports a signed block, whether or not it is stored.</summary>
    public void ReportSigned(L2BlockRef block, Instant now) => Complete(Reconciler.OnSignedBlockAsync(block, now));

    /// <summary>Runs a reconcile pass and the backfill, and repeats both if a range completes, as the grain does.</summary>
    public void Tick(Instant now)
    {
        for (int pass = 0; pass < 3; pass++)
        {
            Reconcile(now);
            if (!Backfill()) return;
        }
    }

    /// <summary>Runs a reconcile pass if one is due.</summary>
    public void Reconcile(Instant now) => Complete(Reconciler.TickAsync(now));

    /// <summary>Fetches one page for each open range.</summary>
    /// <returns>True if a range was completed, which makes a reconcile pass due.</returns>
    public bool Backfill()
    {
        if (!Ranges.Advance()) return false;
        Reconciler.Wake();
        return true;
    }

    private static void Complete(ValueTask call) => call.AsTask().GetAwaiter().GetResult();

    private ValueTask WriteAsync(PersistedHeadState record)
    {
        Store.Call();
        Persisted = record;
        OnPersisted?.Invoke();
        return default;
    }
}
