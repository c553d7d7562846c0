using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>What both kinds of nodes are asked, each in its own words.</summary>
internal abstract class NodeCalls(NodeRpc rpc, ChainSpec chain)
{
    protected NodeRpc Rpc { get; } = rpc;

    protected ChainSpec Chain { get; } = chain;

    /// <inheritdoc cref="INodeCalls.GetHeadsAsync"/>
    /// <param name="client">Its program.</param>
    public abstract Task<(NodeHeads? Heads, NodeRpcResponse? Trouble)> GetHeadsAsync(string client);

    /// <inheritdoc cref="INodeCalls.BlockAsync"/>
    public Task<(BlockId? Block, NodeRpcResponse? Trouble)> BlockAsync(ulong? number) =>
        BlockAsync(number is null ? "latest" : string.Create(CultureInfo.InvariantCulture, $"0x{number:x}"));

    /// <summary>The call that hands a block over.</summary>
    public abstract PayloadForm FormatFor(StoredBlock block);

    /// <summary>Hands a block over.</summary>
    /// <param name="body">The call, as <see cref="PayloadCall"/> writes it.</param>
    public abstract Task<NodeRpcResponse> PushAsync(StoredBlock block, ReadOnlyMemory<byte> body);

    /// <summary>Its block of a height in hex, or of a tag.</summary>
    protected abstract Task<(BlockId? Block, NodeRpcResponse? Trouble)> BlockAsync(string which);
}
