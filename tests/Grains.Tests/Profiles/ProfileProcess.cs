using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.Polling;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.Silo.Http;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Grains.Tests.Profiles;

/// <summary>
/// One OpSync process: the production source client, fork choice, publisher and health rules, connected as in the grains.
/// </summary>
internal sealed class ProfileProcess
{
    private readonly ChainSpec _chain;
    private readonly Follower _follower;
    private readonly TimeProvider _time;
    private readonly SteadyTime _steady;
    private readonly TrustedSourceClient _client;
    private readonly HeadSourceState _sources;
    private readonly SiloGossipStatus _gossip;
    private readonly HeadPublisher _publisher;
    private readonly HeadAgeRules _headAges;
    private readonly IncidentTracker _incidents;

    public ProfileProcess(
        ChainSpec chain, FollowOptions options, Follower follower, HealthMonitorDocument monitor, JsonRpcClient rpc,
        TimeProvider time)
    {
        _chain = chain;
        _follower = follower;
        _time = time;
        _steady = new SteadyTime(time);
        follower.Start(options, _steady.Now);
        _client = new TrustedSourceClient(rpc, options.Source!, (ReloadableOptions<ChainSpec>)chain, time, options.L1);
        _sources = new HeadSourceState(options, follower.Reconciler.Sources, _steady);
        _gossip = new SiloGossipStatus(time);
        _publisher = new HeadPublisher(
            chain, follower.Reconciler, new HeadSigners(options, new HeadDocument(), time), _sources, _gossip,
            new BackfillRanges(chain.ChainId, null!, null!, time, NullLogger.Instance), new(), time, NullLogger.Instance);
        _headAges = new HeadAgeRules(monitor.HeadProgress);
        _incidents = new IncidentTracker(monitor);
        Heads = _publisher.BuildReport();
    }

    public HeadsReport Heads { get; private set; }

    public HealthSummary Health { get; private set; } = new();

    public void ReceiveGossip(IEnumerable<L2BlockRef> blocks)
    {
        foreach (L2BlockRef block in blocks) _follower.ReceiveGossip(block, (Instant)_chain.TimeOf(block.Id.Number));
        _gossip.Apply(new GossipedBlocks([], MeshPeers: 8, "silo"));
        _sources.OnChainAdvanced();
    }

    /// <summary>Polls the source, runs fork choice and the backfill, and evaluates the health rules.</summary>
    public async Task TickAsync()
    {
        _sources.Apply((await _client.PollAsync(CancellationToken.None)).Update);
        _follower.Reconciler.IsGossipUnavailable = _gossip.IsGossipUnavailable;
        _follower.Tick(_steady.Now);
        _publisher.Publish();
        Heads = _publisher.BuildReport();
        Health = EvaluateHealth(_time.GetUtcNow(), _time.GetElapsedTime(0));
    }

    private HealthSummary EvaluateHealth(DateTimeOffset now, TimeSpan clock)
    {
        ChainReport peers = new(_chain.ChainId, [], [], PeerIds: ["peer"], UsablePeerIds: ["peer"], [], []);
        ChainSnapshot snapshot = new(_chain) { Heads = Heads, Chain = peers };
        HealthFinding[] findings =
        [
            .. ChainHealthRules.Evaluate(snapshot, now),
            .. _headAges.Evaluate(snapshot, clock),
            .. SourceHealthRules.Evaluate(snapshot, now),
        ];
        _incidents.Update(findings, now, clock);
        return _incidents.Summary with { Delay = CatchUpEstimator.Describe([snapshot], _incidents.Pending) };
    }
}
