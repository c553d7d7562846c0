using System.Globalization;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Watching;

/// <summary>Says what is not well with a node.</summary>
internal static class NodeJudge
{
    /// <summary>A node that is restarted is no trouble.</summary>
    private static readonly TimeSpan RestartPatience = TimeSpan.FromSeconds(15);

    /// <summary>Clients need minutes for some calls, and say nothing meanwhile.</summary>
    private static readonly TimeSpan WorkPatience = TimeSpan.FromMinutes(5);

    /// <summary>An op-node that has just started reads L1 before it knows where it stands.</summary>
    private static readonly TimeSpan HeadPatience = TimeSpan.FromMinutes(1);

    /// <summary>Less is made up for within a moment.</summary>
    private const double LateSecondsMin = 30;

    /// <summary>What is said while not even the names of the nodes can be read.</summary>
    public static Symptom AllUnheard { get; } =
        new("nodeUnknown", TroubleLevel.Critical, "No node can be asked how it stands. They may get no blocks.")
        {
            Advice = "Look at the log, and at the database or the data directory.",
        };

    /// <param name="isChainLate">True if the chain itself is late: then that is what is wrong.</param>
    public static Symptom? Judge(NodeReport node, bool isChainLate)
    {
        string note = node.Note ?? "";
        Symptom? found = node.State switch
        {
            NodeState.Unreachable => Down("nodeUnreachable", note),
            NodeState.Refusing => Down("nodeRefusing", note),
            NodeState.Stopped => Down("nodeStopped", note) with { Patience = TimeSpan.Zero },
            NodeState.Paused => new Symptom(
                "nodePaused", TroubleLevel.Notice, $"It gets no blocks, since somebody has paused it. {note}".TrimEnd())
            {
                Advice = $"'opsync nodes resume {node.Name}' goes on.",
                Patience = TimeSpan.Zero,
            },
            NodeState.Syncing or NodeState.Standby
                when node.LateSeconds > LateSecondsMin && node.BlocksPerSecond > 0 => new Symptom(
                "nodeCatchingUp", TroubleLevel.Notice, string.Create(
                    CultureInfo.InvariantCulture,
                    $"It catches up: {node.Missing:N0} blocks to go, {node.BlocksPerSecond:N0} a second.")),
            NodeState.Syncing when node.LateSeconds > LateSecondsMin => Behind(node, note) with { Patience = WorkPatience },
            NodeState.Waiting or NodeState.Starting when node.LateSeconds > LateSecondsMin && !isChainLate => Behind(node, note),
            NodeState.Waiting or NodeState.Starting when node.Head is null && !isChainLate => new Symptom(
                "nodeBehind", TroubleLevel.Warning, $"It gets no blocks. {note}".TrimEnd())
            { Patience = HeadPatience },
            _ => null,
        };
        return found is null ? null : found with { ChainId = node.ChainId, Node = node.Name };

        Symptom Down(string code, string why) =>
            new(code, TroubleLevel.Critical, why) { Since = node.Since, Patience = RestartPatience };
    }

    /// <summary>What is said of a node that gives no word of how it stands.</summary>
    public static Symptom Unheard(string node) =>
        new("nodeUnknown", TroubleLevel.Critical, "It cannot be asked how it stands. The log says why.")
        {
            Advice = $"If its settings are gone, add it again, or take it out: 'opsync nodes remove {node}'.",
            Node = node,
        };

    /// <summary>What is said of a node that is restarted on purpose.</summary>
    public static Symptom InTurn(NodeReport node) =>
        new("nodeInTurn", TroubleLevel.Notice, "It is restarted in turn.")
        {
            ChainId = node.ChainId,
            Node = node.Name,
            Patience = TimeSpan.Zero,
        };

    /// <summary>Nodes that are one client, perhaps under two names: one of the URLs is wrong, and the client that was meant gets
    /// nothing. Of two clients behind one address, none has to stand by for the other.</summary>
    public static IEnumerable<Symptom> FindTwins(IReadOnlyCollection<NodeReport> nodes) =>
        from twin in nodes
        where twin is { Server: not null, State: NodeState.Standby }
        let first = nodes.FirstOrDefault(n => n.Server == twin.Server && n.Name != twin.Name)
        where first is not null
        select new Symptom("nodeTwice", TroubleLevel.Warning, $"It is the same client as '{first.Name}'.")
        {
            Advice = "Correct the URL of one of them, or take it out.",
            ChainId = twin.ChainId,
            Node = twin.Name,
        };

    private static Symptom Behind(NodeReport node, string note) => new(
        "nodeBehind", TroubleLevel.Warning,
        string.Create(
            CultureInfo.InvariantCulture, $"It is {node.Missing:N0} blocks behind, and its head does not move. {note}").TrimEnd())
    {
        IsDelay = true,
    };
}
