using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>Keeps one execution client or op-node at the tip of its chain. Keyed by the node's name.</summary>
[Alias("opsync.INodeGrain"), Version(5)]
public interface INodeGrain : IGrainWithStringKey
{
    /// <summary>Sets the node's address and driver settings, and starts driving it. Persisted before it returns.</summary>
    /// <exception cref="System.Data.DBConcurrencyException"><see cref="NodeSetup.Expected"/> is outdated.</exception>
    [Alias("configure")]
    Task<NodeReport> Configure(NodeSetup setup);

    /// <summary>Pauses or resumes the node. Resuming also retries a block for which the node returned INVALID.</summary>
    /// <returns>Null if there is no such node.</returns>
    [Alias("pause")]
    Task<NodeReport?> Pause(bool on);

    /// <summary>Pauses the node until a deadline. An existing indefinite pause takes precedence.</summary>
    /// <param name="until">When the node resumes automatically.</param>
    /// <param name="reason">Human-readable reason; may be empty.</param>
    /// <returns>Null if there is no such node.</returns>
    [Alias("pause-until")]
    Task<NodeReport?> PauseUntil(DateTimeOffset until, string reason);

    /// <summary>Applies the fleet-wide pause, which ends independently of the node's individual pause.</summary>
    /// <param name="until">When the pause expires.</param>
    /// <param name="reason">Human-readable reason; may be empty.</param>
    [Alias("pause-with-all")]
    Task PauseWithFleet(DateTimeOffset until, string reason);

    /// <summary>Ends the fleet-wide pause for this node. An individual pause remains.</summary>
    [Alias("resume-with-all")]
    Task ResumeWithFleet();

    /// <summary>Returns the operator decisions for the node; null if there is no such node.</summary>
    [Alias("orders")]
    Task<NodeOverrides?> GetOverrides();

    /// <summary>Replaces the individual pause and its reason, for example with those of the HA pair's other instance.</summary>
    /// <param name="isResumed">True if an operator resumed the node, which also ends the fleet-wide pause for it.</param>
    /// <param name="remaining">Remaining duration of the pause; null for indefinite.</param>
    /// <returns>The decisions now in effect; null if there is no such node.</returns>
    [Alias("take-pause")]
    Task<NodeOverrides?> ApplyPairPause(bool isPaused, bool isResumed, TimeSpan? remaining, string reason);

    /// <summary>Returns the client that the name stands for, and its pause. A removed or locked node has a pause too.</summary>
    [Alias("assignment"), AlwaysInterleave]
    Task<NodeAssignment> GetAssignment();

    /// <summary>
    /// Replaces the pause with that of the node's next client. The node then gets no write until it is configured with that
    /// client's URL, or is removed. Only <see cref="IFleetGrain.AssignClients"/> calls this.
    /// </summary>
    /// <param name="replaces">The time of the replaced pause or resume. A pause that has begun since is kept.</param>
    [Alias("assign")]
    Task Assign(ClientDecisions decisions, DateTimeOffset replaces);

    /// <summary>Removes the node from OpSync. The node's own data is not affected.</summary>
    /// <returns>False if there was no such node.</returns>
    [Alias("remove")]
    Task<bool> Remove();

    /// <summary>Resumes driving the node after a restart.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>Records the head with which the node's sidecar is ready, while OpSync cannot read a head itself.</summary>
    [Alias("sidecar-head"), OneWay, AlwaysInterleave]
    Task OnSidecarHead(ulong number);

    /// <summary>Returns a status snapshot; null if there is no such node.</summary>
    [Alias("get"), AlwaysInterleave]
    Task<NodeReport?> GetReport();
}

/// <summary>Registry of all node names. A singleton, accessed through <see cref="NodeGrainKey"/>.</summary>
[Alias("opsync.INodeBookGrain"), Version(1)]
public interface INodeRegistryGrain : IGrainWithIntegerKey
{
    /// <summary>Maximum number of nodes per OpSync instance.</summary>
    const int NodesMax = 4_096;

    /// <summary>Adds a name. Persisted before it returns.</summary>
    /// <returns>False if the registry is full.</returns>
    [Alias("add")]
    Task<bool> Add(string name);

    /// <summary>Removes a name.</summary>
    [Alias("remove")]
    Task Remove(string name);

    /// <summary>Returns all names, sorted.</summary>
    [Alias("list"), AlwaysInterleave]
    Task<string[]> List();
}

/// <summary>Builds references to nodes.</summary>
public static class NodeGrainKey
{
    /// <summary>Maximum length of a node name.</summary>
    public const int NameLengthMax = 64;

    /// <summary>The grain of a node.</summary>
    public static INodeGrain GetNode(this IGrainFactory grains, string name) => grains.GetGrain<INodeGrain>(name);

    /// <summary>Returns the node registry grain.</summary>
    public static INodeRegistryGrain GetNodeRegistry(this IGrainFactory grains) => grains.GetGrain<INodeRegistryGrain>(0);

    /// <summary>True for a valid name: letters, digits, dots, dashes and underscores, starting with a letter or digit.</summary>
    public static bool IsValidName(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return name.Length is > 0 and <= NameLengthMax && char.IsAsciiLetterOrDigit(name[0])
            && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }
}
