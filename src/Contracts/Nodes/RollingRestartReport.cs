using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Nodes;

/// <summary>Progress of a rolling restart.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-report")]
public sealed record RollingRestartReport
{
    /// <summary>Reason why the call was rejected; null if it was accepted.</summary>
    [Id(0), JsonIgnore] public string? Refusal { get; init; }

    /// <summary>True while a command runs the scripts.</summary>
    [Id(1), JsonRequired, JsonPropertyName("held")] public bool IsHeld { get; init; }

    /// <summary>True if the rolling restart has stopped: all nodes are done, or one has failed.</summary>
    [Id(2), JsonRequired, JsonPropertyName("over")] public bool IsOver { get; init; }

    /// <summary>What the next node is waiting for, or why the restart stopped and what to do; or null.</summary>
    [Id(3), JsonRequired] public string? Note { get; init; }

    /// <summary>The nodes in restart order; empty if no rolling restart has been requested.</summary>
    [Id(4), JsonRequired] public RollingRestartNodeReport[] Nodes { get; init; } = [];

    /// <summary>Nodes that the other instance of the HA pair is currently restarting.</summary>
    [Id(5), JsonIgnore] public RemoteRestarts Elsewhere { get; init; } = new();

    /// <summary>The client that is being restarted because it was stuck; or null.</summary>
    [Id(6), JsonIgnore] public string? Stuck { get; init; }

    /// <summary>The fleet-wide pause, or null.</summary>
    [Id(7), JsonIgnore] public FleetPauseReport? Pause { get; init; }

    /// <summary>True if all nodes were requested, false for a list of names; null if unknown.</summary>
    [Id(8), JsonPropertyName("all"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? IsAll { get; init; }

    /// <summary>Nodes that the other instance of the HA pair has taken out of service; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? RestartedByPair
    {
        get => Elsewhere?.Out is [_, ..] names ? names : null;
        init => Elsewhere = new RemoteRestarts { Out = value ?? [] };
    }

    /// <summary>Nodes that an operator has drained; null if unknown.</summary>
    [Id(9), JsonIgnore] public string[]? Drained { get; init; }

    /// <summary>A node's name for each of its planned restarts in the last 10 minutes; null if unknown.</summary>
    [Id(10), JsonIgnore] public string[]? PlannedRestarts { get; init; }

    /// <summary>The rolling restarts of single chains, which this report combines; null if unknown.</summary>
    [Id(11), JsonIgnore] public Dictionary<ulong, RollingRestartReport>? ByChain { get; init; }

    /// <summary>Nodes whose drain, or its absence, came with their client after an edit, and not from a command.</summary>
    [Id(12), JsonIgnore] public string[]? MovedDrains { get; init; }

    /// <summary>Changes whenever an existing node is about to get another client.</summary>
    [Id(13), JsonIgnore] public long AssignmentRevision { get; init; }

    /// <summary>True while some nodes do not have the decisions of their next clients yet.</summary>
    [Id(14), JsonIgnore] public bool IsAssigning { get; init; }

    /// <summary>True in an HA pair, whose commands must go through <see cref="IPairGrain.Decide"/>.</summary>
    [Id(20), JsonIgnore] public bool AcceptsPairCommands { get; init; }

    /// <summary>Returns the chains whose rolling restarts are running; null if a fleet-wide one is, or may be.</summary>
    public ulong[]? FindRestartingChains()
    {
        ulong[]? chains = ByChain?.Where(static c => c.Value.IsHeld).Select(static c => c.Key).ToArray();
        return IsHeld && chains is [] ? null : chains;
    }

    /// <summary>Returns the rolling restart that applies to a chain: a running fleet-wide one, or else its own.</summary>
    public RollingRestartReport ForChain(ulong chainId)
    {
        if (FindRestartingChains() is null) return this;
        RollingRestartReport own = ByChain!.GetValueOrDefault(chainId) ?? new RollingRestartReport { IsOver = true };
        return own with { Elsewhere = Elsewhere.ForChain(chainId) };
    }

    /// <summary>True if an operator has drained a node.</summary>
    public bool IsDrained(string node) => Drained?.Contains(node) == true;

    /// <summary>True while a node is being restarted deliberately, by this instance or the other one.</summary>
    public bool Restarts(string node) =>
        (IsHeld && Nodes.Any(n => n.IsOut && n.Name == node)) || Elsewhere?.Out.Contains(node) == true;

    /// <summary>
    /// True if load balancers should drain a node. The only node of a chain stays in rotation as long as it is fresh.
    /// </summary>
    public bool IsOut(string node) => (IsHeld && Nodes.Any(n => n.IsOut && !n.IsAlone && n.Name == node))
        || (Elsewhere?.Out.Contains(node) == true && !Elsewhere.Alone.Contains(node));
}

/// <summary>Progress of one node in a rolling restart.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-node-report")]
public sealed record RollingRestartNodeReport
{
    /// <summary>Node name.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>The node's stage. Its script should run during the stage <c>away</c>.</summary>
    [AllowedValues("waiting", "leaving", "away", "returning", "done", "failed", "absent")]
    [Id(1), JsonRequired, JsonConverter(typeof(EnumText<RollingRestartStage>))] public RollingRestartStage Stage { get; init; }

    /// <summary>The node's last known head.</summary>
    [Id(2), JsonRequired] public BlockId? Head { get; init; }

    /// <summary>True if its chain has no other node.</summary>
    [Id(3), JsonIgnore] public bool IsAlone { get; init; }

    /// <summary>Fingerprint of the script that ended last for this node; null if none did, or if it is unknown.</summary>
    [Id(4), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Script { get; init; }

    /// <summary>True from the start of draining until the node has recovered.</summary>
    [JsonIgnore]
    public bool IsOut =>
        Stage is RollingRestartStage.Leaving or RollingRestartStage.Away or RollingRestartStage.Returning;
}
