using OpSync.Silo.Hosting;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Observe mode as this silo's configuration requests it. It overrides the stored settings of a node.</summary>
/// <param name="IsOn">True if no node may be driven, including those that a command or the HA pair has added.</param>
internal sealed record ObserveOptions(bool IsOn)
{
    /// <inheritdoc cref="SiloSettings.ObservedNodes"/>
    public IReadOnlyList<string> Nodes { get; init; } = [];

    /// <inheritdoc cref="SiloSettings.ObservedGroups"/>
    public IReadOnlyList<NodeGroup> Groups { get; init; } = [];

    public static ObserveOptions From(SiloSettings settings) =>
        new(settings.IsObserving) { Nodes = settings.ObservedNodes, Groups = settings.ObservedGroups };

    /// <summary>True if a node must not be driven. An entry overrides a command, but DNS discovery does not.</summary>
    /// <param name="isConfigured">False if a command has added the node.</param>
    public bool Observes(string node, bool isConfigured) =>
        IsOn || Nodes.Contains(node) || (isConfigured && Groups.Any(g => g.Observes(node)));
}
