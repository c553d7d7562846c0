using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>Operations common to execution clients and op-nodes, each implemented with its own API.</summary>
internal abstract class NodeCalls(NodeRpc rpc, ChainSpec chain)
{
    protected NodeRpc Rpc { get; } = rpc;

    protected ChainSpec Chain { get; } = chain;

    /// <inheritdoc cref="INodeCalls.GetHeadsAsync"/>
    /// <param name="client">The node's client implementation.</param>
    public abstract Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync(string client);

    /// <inheritdoc cref="INodeCalls.BlockAsync"/>
    public Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(ulong? number) =>
        BlockAsync(number is null ? "latest" : string.Create(CultureInfo.InvariantCulture, $"0x{number:x}"));

    /// <summary>Returns the call format for sending a block.</summary>
    public abstract PayloadForm FormatFor(StoredBlock block);

    /// <summary>Sends a payload.</summary>
    /// <param name="body">The call, as serialized by <see cref="PayloadCall"/>.</param>
    public abstract Task<NodeRpcResponse> PushAsync(StoredBlock block, ReadOnlyMemory<byte> body);

    /// <summary>Returns the node's block for a hex height or a tag.</summary>
    protected abstract Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(string which);
}
