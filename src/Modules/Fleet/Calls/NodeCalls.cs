using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;

namespace OpSync.Modules.Fleet.Calls;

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
    public abstract PayloadForm FormatFor(BlockId block);

    /// <summary>Sends a payload.</summary>
    public abstract Task<NodeRpcResponse> PushAsync(BlockId block, PayloadSender sender);

    /// <summary>Returns the node's block for a hex height or a tag.</summary>
    protected abstract Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(string which);
}
