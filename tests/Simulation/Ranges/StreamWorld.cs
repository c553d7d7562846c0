using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using static OpSync.GrainSimulationKit.Checks;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>
/// A service that follows a chain through two trusted sources, and prunes all but its latest 5,000 blocks. One source is healthy,
/// and the other has stalled on a dead branch that begins at block 300.
/// </summary>
internal sealed class StreamWorld
{
    /// <summary>The head at the start, unless a test chooses another.</summary>
    public const ulong Tip = 25_000;

    public const string HistoryUrl = "http://history.example/";

    /// <summary>A caller's budget for receipts, which has room for about 500 blocks.</summary>
    public const long CallerReceiptBytes = 32 << 10;

    private const string Healthy = "http://healthy.example/", Stalled = "http://stalled.example/";
    private const ulong SafeDistance = 30, FinalizedDistance = 60;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(4);

    private readonly List<ulong> _reorgs = [];   // the lowest replaced height of each
    private readonly List<StreamCaller> _callers = [];

    /// <param name="change">Changes the plan.</param>
    public StreamWorld(Func<WorldPlan, WorldPlan>? change = null, ulong tip = Tip)
    {
        Head = tip;
        Receipts = new StreamReceiptSource(this);
        Truth = new SimChain(Scenario.ChainId, static _ => BlockSize, Common) { CanonicalBranch = BranchAt };
        WorldPlan plan = Plan with
        {
            Chains = [Truth],
            Peers = [Honest()],
            Keep = new RetentionPolicy(RetentionUnit.Blocks, (long)RetentionPolicy.NewestKept),
            Starting = PrunedWorld.AddPruning,
            SourceBranches = new Dictionary<string, ulong> { [Stalled] = Other },
            Following = new FollowOptions
            {
                Finality = FinalityMode.Source,
                Sources = [new(new Uri(Stalled), SourceKind.OpNode, []), new(new Uri(Healthy), SourceKind.OpNode, [])],
            },
        };
        World = new GrainWorld(change?.Invoke(plan) ?? plan);
        World.Store().Import(Kept, Head, TrustRank.Signed);
        Poll();
        Until(() => World.Wait(World.Grains.GetHeads(Scenario.ChainId).GetReport()).Finalized?.Id.Number == Finalized);
    }

    public GrainWorld World { get; }

    public SimChain Truth { get; }

    public StreamReceiptSource Receipts { get; }

    /// <summary>All streams share it as one caller.</summary>
    public CallerBudget ReceiptBudget { get; private set; } = NewBudget();

    public ulong Head { get; private set; }

    public ulong Safe => Head - SafeDistance;

    public ulong Finalized => Head - FinalizedDistance;

    /// <summary>The lowest height that the retention policy keeps.</summary>
    public ulong Kept => Head - RetentionPolicy.NewestKept;

    /// <summary>True while only the stalled source responds. Otherwise only the healthy one does.</summary>
    public bool IsSourceDiverged { get; set; }

    /// <summary>Number of stored blocks that the retention policy does not keep.</summary>
    public ulong Unpruned => World
        .Wait(World.Store().GetRunsAsync(new BlockRange(0, Kept - 1), TrustRank.None, CancellationToken.None).AsTask())
        .Aggregate(0UL, static (sum, run) => sum + run.Range.Count);

    /// <summary>Opens a stream.</summary>
    /// <param name="parentFork">The branch of the block below <paramref name="from"/> that the caller has; null for none.</param>
    public StreamCaller Open(
        ulong from, ulong? to = null, HeadTag head = HeadTag.Unsafe, ulong? parentFork = null, string name = "caller",
        bool mayFetch = true, StreamIncludes? includes = null, bool isAdministrator = false)
    {
        Hash32? parent = parentFork is { } fork ? Truth.Hash(from - 1, fork) : null;
        ChainStreamQuery query = new(Truth.Id, Truth.IdAt(0), from, to, parent, head)
        {
            Caller = name,
            MayFetch = mayFetch,
            IsAdministrator = isAdministrator,
            Includes = includes ?? StreamIncludes.None,
        };
        StreamCaller caller = new(this, $"{name}-{_callers.Count}", query);
        _callers.Add(caller);
        caller.Connect();
        return caller;
    }

    public ulong HeightOf(HeadTag tag) => tag switch { HeadTag.Finalized => Finalized, HeadTag.Safe => Safe, _ => Head };

    public void Grow(ulong blocks) => Head += blocks;

    /// <summary>Replaces the latest blocks by a branch that is one block longer, which fork choice requires here.</summary>
    public void Reorg(ulong depth)
    {
        _reorgs.Add(Head + 1 - depth);
        Head++;
    }

    /// <summary>Kills the process, and with it the gateway. Its callers reconnect.</summary>
    public void Restart()
    {
        World.Restart();
        ReceiptBudget = NewBudget();
        foreach (StreamCaller caller in _callers.Where(static c => c.IsConnected)) caller.Connect();
    }

    /// <exception cref="SimulationException">A stream has violated G15, G16 or G1.</exception>
    public void Pass(double seconds)
    {
        World.Pass(seconds);
        foreach (StreamCaller caller in _callers) Require(caller.Violation is null, $"{caller}: {caller.Violation}");
    }

    public void Until(Func<bool> isSo, double minutes = 5)
    {
        TimeSpan began = World.Elapsed;
        while (!isSo())
        {
            if (World.Elapsed - began > TimeSpan.FromMinutes(minutes))
                throw new SimulationException($"Timed out at the head {Head}: {string.Join("; ", _callers)}");
            Pass(0.1 + ((World.Elapsed - began).TotalSeconds / 20));
        }
    }

    /// <summary>Runs until streams have sent their end record.</summary>
    public void Complete(params StreamCaller[] callers) => Until(() => callers.All(static c => c.HasEnded));

    private static CallerBudget NewBudget() => new(4 * CallerReceiptBytes, CallerReceiptBytes);

    private ulong BranchAt(ulong number) => 100 * (ulong)(_reorgs.FindLastIndex(first => first <= number) + 1);

    private L2BlockRef RefOf(ulong number, ulong fork = 0) =>
        new(Truth.IdAt(number, fork), Truth.Parent(number, fork), Truth.Block(number, fork).Timestamp, null, 0);

    private void Poll()
    {
        IHeadGrain heads = World.Silo.Grains.GetHeads(Scenario.ChainId);
        _ = heads.ReportSourceHeads(IsSourceDiverged
            ? new SourceUpdate(RefOf(2_020, Other), RefOf(2_010, Other), RefOf(2_000, Other), null, Source: Stalled)
            : new SourceUpdate(RefOf(Head), RefOf(Safe), RefOf(Finalized), null, Source: Healthy));
        _ = heads.ReportSourceHeads(
            new SourceUpdate(null, null, null, null, "connection refused", Source: IsSourceDiverged ? Healthy : Stalled));
        World.Scheduler.AfterAnyway(PollInterval, Poll);
    }
}
