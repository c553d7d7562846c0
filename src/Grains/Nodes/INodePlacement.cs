namespace OpSync.Grains.Nodes;

/// <summary>Assigns nodes to the silos of a cluster so that the load is balanced.</summary>
public interface INodePlacement
{
    /// <summary>Returns the silo to which a node should migrate; null if it stays on this one.</summary>
    SiloAddress? FindOther(string node);
}
