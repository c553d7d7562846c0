namespace OpSync.Grains.Nodes;

/// <summary>Says which silo of a cluster feeds which node, so that each has its share.</summary>
public interface INodePlacement
{
    /// <summary>The silo that is to take a node over from this one; null if it stays.</summary>
    SiloAddress? FindOther(string node);
}
