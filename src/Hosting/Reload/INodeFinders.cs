using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Reload;

/// <summary>Starts and stops the DNS discovery of node groups.</summary>
internal interface INodeFinders
{
    /// <summary>Starts the discovery of a group, in place of that of a group with the same name.</summary>
    Task BeginAsync(NodeGroup group);

    /// <summary>Stops the discovery of a group, and waits until it can no longer change a node.</summary>
    Task EndAsync(string name);
}
