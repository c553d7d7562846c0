using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Modules.Heads;

/// <summary>
/// A service that follows a chain with an in-memory store. It reconciles after each event, and the test controls when ranges are
/// filled.
/// </summary>
internal sealed class FollowWorld
{
    private readonly BlockTree _tree;
    private readonly Follower _follower;
    private readonly ScriptedClients _clients;
    private readonly Dictionary<(ulong Number, ulong Fork), L2BlockRef> _blocks = [];
    private readonly bool _isSigned;
    private readonly FinalityMode? _finality;

    /// <param name="isSigned">True if the chain has a known signer.</param>
    public FollowWorld(ulong depth = 0, bool isSigned = true, FinalityMode? finality = null)
    {
        _finality = finality;
        _isSigned = isSigned;
        Spec = new ChainSpec(
            1, new BlockId(0, TestChain.Hash(0)), 1_700_000_000, default, ForkSchedule.FromGenesis(Fork.Lagoon),
            new BlockTime(0, 2_000));
        _tree = new BlockTree(Spec);
        _follower = new Follower(_tree, _tree.Find);
        _clients = new ScriptedClients(_follower);
        Restart(depth);
    }

    public ChainSpec Spec { get; }

    public DateTimeOffset Now { get; set; } = DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);

    public PersistedHeadState Record => _follower.Reconciler.Record;

    public ChainHeads Heads => _follower.Heads;

    /// <summary>Ranges that are open.</summary>
    public IReadOnlyCollection<Gap> Open => [.. _follower.Reconciler.Record.Backfills.Values];

    /// <summary>All gaps requested so far.</summary>
    public List<Gap> Asked { get; } = [];

    public CatchUpDetector Tracker { get; } = new(TimeSpan.FromSeconds(30));

    public FollowStatus Verdict => FollowStatus.Evaluate(Spec, Heads, Tracker, IsOnline, isSourceResponding: false, Now);

    public bool IsOnline { get; set; } = true;

    /// <summary>Returns a block of a branch that diverges from branch 0 at the given height.</summary>
    public L2BlockRef Block(ulong number, ulong fork = 0, ulong splitAt = 0)
    {
        ulong first = number;
        while (first > 0 && !_blocks.ContainsKey(KeyOf(first - 1))) first--;
        for (ulong n = first; n <= number; n++)
        {
            if (_blocks.ContainsKey(KeyOf(n))) continue;
            _blocks[KeyOf(n)] = n == 0
                ? new L2BlockRef(Spec.Genesis, default, Spec.GenesisTime, null, 0) : _tree.Extend(_blocks[KeyOf(n - 1)].Id);
        }

        return _blocks[KeyOf(number)];

        (ulong, ulong) KeyOf(ulong n) => (n, n >= splitAt ? fork : 0);
    }

    /// <summary>Gives two blocks of one height the content of an interop replacement.</summary>
    public void Replace(L2BlockRef signed, L2BlockRef replacement)
    {
        _follower.SetContent(signed.Id.Hash, BlockContent.ExecutingMessage);
        _follower.SetContent(replacement.Id.Hash, BlockContent.Deposits);
    }

    /// <summary>Lets the sequencer's next block become overdue.</summary>
    public void StopSigning() => Now += TimeSpan.FromSeconds(12);

    /// <summary>Runs an action at a block's timestamp.</summary>
    public void At(ulong number, Action act)
    {
        Now = Spec.TimeOf(number);
        act();
    }

    /// <summary>Returns the rank of the block stored at a height.</summary>
    public TrustRank? RankAt(ulong number) => _follower.Rows.Find(number)?.Rank;

    /// <summary>Delivers a signed block by gossip.</summary>
    public void ReceiveGossip(L2BlockRef block, bool isStored = true)
    {
        if (isStored) _follower.StoreGossip(block);
        _follower.ReportSigned(block, (Instant)Now);
        Tick();
    }

    /// <summary>Delivers the heads reported by the trusted sources.</summary>
    public void ReportHeads(L2BlockRef? head, L2BlockRef? safe, L2BlockRef? finalized)
    {
        _follower.Reconciler.Report(new SourceHeads(head, safe, finalized) { IsSupernode = true }, (Instant)Now);
        Tick();
    }

    /// <summary>Delivers an execution client's status report.</summary>
    public void ReportClientStatus(
        string node, string client, BlockId? refused, BlockId? executed = null, string run = "", string machine = "",
        bool isWitness = false)
    {
        if (refused is { } block) executed ??= new BlockId(block.Number - 1, _tree.Find(block.Hash)!.Value.ParentHash);
        _clients.Report(new ClientHeadStatus(node, client, machine, executed, refused, run, IsWitness: isWitness), (Instant)Now);
        Tick();
    }

    public void Tick()
    {
        _clients.Repeat((Instant)Now);
        for (int i = 0; i < 2; i++) _follower.Reconcile((Instant)Now);   // a pass may request another
        Asked.AddRange(Open.Except(Asked));
        if (Heads.ContiguousHead is { } whole) Tracker.OnBlock(Spec.TimeOf(whole.Number), 1, Now);
    }

    /// <summary>Fills gaps until none is open.</summary>
    public void FillAll()
    {
        for (int round = 0; round < 200 && (round < 20 || Open.Count > 0); round++)
        {
            Fetch();
            Now += TimeSpan.FromSeconds(1);
            Tick();
        }
    }

    /// <summary>Runs a few rounds of backfill without advancing the clock.</summary>
    public void FetchWithoutDelay()
    {
        for (int round = 0; round < 30; round++)
        {
            Fetch();
            _follower.Reconciler.Wake();
            Tick();
        }
    }

    /// <summary>Delivers some blocks to each open range, from the top down.</summary>
    public void Fetch() => _follower.Backfill();

    /// <summary>Walks the canonical chain from the head down to a height, and throws if it is not contiguous.</summary>
    public void AssertWhole(ulong from, BlockId head)
    {
        if (_follower.Rows.FindBreak(from, head) is { } fault) throw new InvalidOperationException(fault);
    }

    public void Append(L2BlockRef block, TrustRank rank) => _follower.Rows.Append(block.Id, block.ParentHash, rank);

    /// <summary>Restarts the process from its persisted state.</summary>
    public void Restart(ulong depth = 0, bool followsSources = false)
    {
        FollowOptions options = new()
        {
            Depth = depth,
            Finality = _finality,
            Signer = _isSigned ? default(Address) : null,
            FollowsSourcesInConflict = followsSources,
        };
        _follower.Start(options, (Instant)Now);
    }
}
