using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Derives the other instance's state for one client from its node list, if it sends no heartbeats.</summary>
/// <remarks>
/// That is the case for a cluster, a large fleet, or a blocked route. The list has no terms, so each time that the instance
/// begins to drive counts as a claim. It acknowledges nothing. If both keep driving, the second instance must yield, because the
/// first one may never do so.
/// </remarks>
internal sealed class NodeListAdapter(string name, SteadyTime clock)
{
    /// <summary>Time within which a change normally appears in the list.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(3);

    /// <summary>Time in which the other instance normally detects a takeover by itself.</summary>
    private static readonly TimeSpan OverlapMax = TimeSpan.FromSeconds(20);

    private long? _term;   // null while the other instance does not drive
    private Instant? _drivingSince;
    private bool _hasDrivenAlone;   // otherwise, both instances began at the same time

    /// <summary>True if a report shows that its instance drives the client.</summary>
    public static bool IsDriving(NodeReport? remote) => remote switch
    {
        { State: NodeState.Starting } => false,   // also the state of an outdated report
        { DrivenBy: PairDriver.ThisInstance } => true,

        // An instance that is not configured for the pair yet names no driver.
        { DrivenBy: null, IsObserved: false, State: NodeState.AtTip or NodeState.Syncing } => true,
        _ => false,
    };

    public OtherInstance Translate(PairSnapshot other, OwnershipState own)
    {
        Instant now = clock.Now;
        _drivingSince = own.IsDriving ? _drivingSince ?? now : null;
        NodeReport? remote = other.Nodes?.GetValueOrDefault(name);
        _hasDrivenAlone = now - _drivingSince > ReportDelay && (_hasDrivenAlone || !IsDriving(remote));
        if (other.Nodes is null && !other.IsStopped) return default;

        if (remote is null || !IsDriving(remote))
        {
            _term = null;
            return new OtherInstance(TranslatePassive(remote));
        }

        bool isSimultaneous = own.IsDriving && !_hasDrivenAlone;
        _term ??= isSimultaneous ? own.Term : own.Term + 1;
        if (now - _drivingSince > OverlapMax) _term = Math.Max(_term.Value, own.Term);
        OwnershipState state = new()
        {
            Term = _term.Value,
            IsOwner = true,
            Driver = ClientDriver.Owner,
            OpenFailover = PairStateMapper.FindOpenFailover(remote.Failover, clock),
            ReachesClient = true,
            Supply = SupplyOf(remote.State),
            Safe = remote.Safe?.Number ?? 0,
            CallTime = other.Age,
        };
        return new OtherInstance(state) { WinsTies = other.IsSecond };
    }

    /// <summary>Returns null if the report does not show whether the instance will continue to drive.</summary>
    private OwnershipState? TranslatePassive(NodeReport? remote) => remote switch
    {
        null or { IsObserved: true } or { State: NodeState.Paused } => default(OwnershipState),
        { State: NodeState.Starting or NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped } => null,
        _ => new OwnershipState
        {
            Driver = remote.State == NodeState.Standby ? ClientDriver.Unidentified : ClientDriver.Unknown,
            OpenFailover = PairStateMapper.FindOpenFailover(remote.Failover, clock),
        },
    };

    private static BlockSupply SupplyOf(NodeState state) => state switch
    {
        NodeState.Syncing => BlockSupply.NextBlock,
        NodeState.Waiting => BlockSupply.AfterBackfill,
        _ => BlockSupply.None,
    };
}
