using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>Keeps one execution client or op-node at the tip of its chain. Keyed by the node's name.</summary>
/// <remarks>Silos of version 1 cannot read a node that is sealed, those of version 2 end no pause by themselves, and those of
/// version 3 take a pause of all for one of the node's own. The version has calls lead past them.</remarks>
[Alias("opsync.INodeGrain"), Version(4)]
public interface INodeGrain : IGrainWithStringKey
{
    /// <summary>Sets where the node is and how it is fed, and begins. Persisted before it returns.</summary>
    [Alias("configure")]
    Task<NodeReport> Configure(NodeSetup setup);

    /// <summary>Pauses or resumes it. Resuming also gives a block another chance that the node called invalid.</summary>
    /// <returns>Null if there is no such node.</returns>
    [Alias("pause")]
    Task<NodeReport?> Pause(bool on);

    /// <summary>Pauses it for a time. Somebody who has paused it without an end is right.</summary>
    /// <param name="until">When it goes on by itself.</param>
    /// <param name="reason">For people; may be empty.</param>
    /// <returns>Null if there is no such node.</returns>
    [Alias("pause-until")]
    Task<NodeReport?> PauseUntil(DateTimeOffset until, string reason);

    /// <summary>Pauses it together with all others. That ends without a word to a pause of its own.</summary>
    /// <param name="until">When it ends by itself.</param>
    /// <param name="reason">For people; may be empty.</param>
    [Alias("pause-with-all")]
    Task PauseWithFleet(DateTimeOffset until, string reason);

    /// <summary>Ends the pause of all, and no pause of its own.</summary>
    [Alias("resume-with-all")]
    Task ResumeWithFleet();

    /// <summary>What operators have decided of it; null if there is no such node.</summary>
    [Alias("orders")]
    Task<NodeOverrides?> GetOverrides();

    /// <summary>Pauses or resumes it by itself, as the second service of the fleet was told.</summary>
    /// <param name="isResumed">True if somebody has resumed it: that also ends the pause of all for it.</param>
    /// <param name="remaining">How long a pause lasts; null for no end.</param>
    /// <returns>What holds now; null if there is no such node.</returns>
    [Alias("take-pause")]
    Task<NodeOverrides?> ApplyPairPause(bool isPaused, bool isResumed, TimeSpan? remaining, string reason);

    /// <summary>Forgets it. The node keeps what it has.</summary>
    /// <returns>False if there was none.</returns>
    [Alias("remove")]
    Task<bool> Remove();

    /// <summary>Goes on after a restart.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>A snapshot; null if there is no such node.</summary>
    [Alias("get"), AlwaysInterleave]
    Task<NodeReport?> GetReport();
}

/// <summary>The names of all nodes. There is one, reached by <see cref="NodeGrainKey"/>.</summary>
[Alias("opsync.INodeBookGrain"), Version(1)]
public interface INodeRegistryGrain : IGrainWithIntegerKey
{
    /// <summary>Most nodes of a service.</summary>
    const int NodesMax = 1_024;

    /// <summary>Adds a name. Persisted before it returns.</summary>
    /// <returns>False if there are too many already.</returns>
    [Alias("add")]
    Task<bool> Add(string name);

    /// <summary>Takes a name out.</summary>
    [Alias("remove")]
    Task Remove(string name);

    /// <summary>All names, in order.</summary>
    [Alias("list"), AlwaysInterleave]
    Task<string[]> List();
}

/// <summary>Builds references to nodes.</summary>
public static class NodeGrainKey
{
    /// <summary>Longest name.</summary>
    public const int NameLengthMax = 64;

    /// <summary>The grain of a node.</summary>
    public static INodeGrain GetNode(this IGrainFactory grains, string name) => grains.GetGrain<INodeGrain>(name);

    /// <summary>The grain with the names of all.</summary>
    public static INodeRegistryGrain GetNodeRegistry(this IGrainFactory grains) => grains.GetGrain<INodeRegistryGrain>(0);

    /// <summary>True for a name: letters, digits, dots, dashes and underscores, and a letter or digit first.</summary>
    public static bool IsValidName(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return name.Length is > 0 and <= NameLengthMax && char.IsAsciiLetterOrDigit(name[0])
            && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }
}
