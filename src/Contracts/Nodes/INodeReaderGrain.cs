using Orleans.CodeGeneration;

namespace OpSync.Contracts.Nodes;

/// <summary>Polls a node whose own grain does not respond. Stateless: any silo serves any key, also without the store.</summary>
[Alias("opsync.INodeReaderGrain"), Version(1)]
public interface INodeReaderGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the node's last report with its current head and ports; null if this silo cannot read them.</summary>
    [Alias("read")]
    Task<NodeReport?> Read(string name);
}
