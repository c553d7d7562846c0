using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Registry of all node names.</summary>
/// <remarks>A failed write may have been stored, so the next change writes even if it appears to have no effect.</remarks>
[GrainType("nodebook")]
internal sealed class NodeRegistryGrain(
    [PersistentState("nodebook", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state, TimeProvider time)
    : GrainWithDocument<NodeRegistryDocument>(state, new FencingEpoch(time)), INodeRegistryGrain
{
    private List<string> Names => Document.Names;

    public async Task<bool> Add(string name)
    {
        if (Names.Contains(name) && !HasFailedWrite) return true;
        if (!Names.Contains(name) && Names.Count >= INodeRegistryGrain.NodesMax) return false;
        await ReplaceAsync(new NodeRegistryDocument { Names = [.. Names.Union([name]).Order(StringComparer.Ordinal)] });
        return true;
    }

    public Task Remove(string name) => Names.Contains(name) || HasFailedWrite
        ? ReplaceAsync(new NodeRegistryDocument { Names = [.. Names.Where(n => n != name)] }) : Task.CompletedTask;

    public Task<string[]> List() => Task.FromResult(Names.ToArray());
}
