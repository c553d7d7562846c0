using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>Hands a new block to the clients that wait for it, while it is being stored. That makes it nobody's head: a client
/// hears of its head once the chain has the block.</summary>
internal sealed class EarlyPayloadDelivery
{
    private readonly ConcurrentDictionary<Uri, Client> _clients = new();

    /// <summary>A client may get the block after the one that it has, until the result is disposed. If it got that already,
    /// nothing changes.</summary>
    /// <param name="head">Its newest block.</param>
    /// <param name="push">Hands a block over.</param>
    /// <param name="stop">Cancelled once nobody feeds the client any more.</param>
    public IDisposable Expect(Uri node, Hash32 head, Func<CachedPayload, Task<NodeRpcResponse>> push, CancellationToken stop)
    {
        Client client = new(this, node, head, push, stop);
        return _clients.AddOrUpdate(
            node, client, (_, before) => before.Head == head && before.Sent is { Answer.IsCanceled: false } ? before : client);
    }

    /// <summary>A signed block has come.</summary>
    public void OnBlock(CachedPayload block)
    {
        foreach (KeyValuePair<Uri, Client> entry in _clients)
        {
            if (entry.Value.IsAbandoned) _clients.TryRemove(entry);   // it got a block, and nobody asked for its answer
            else if (entry.Value.Head == block.Block.ParentHash) entry.Value.Send(block);
        }
    }

    /// <summary>What a client answers to a block that it got early; null if it did not get this one.</summary>
    public Task<NodeRpcResponse>? Take(Uri node, Hash32 block) =>
        _clients.TryRemove(node, out Client? client) && client.Sent is { Answer.IsCanceled: false } sent && sent.Block == block
            ? sent.Answer : null;

    private sealed class Client(
        EarlyPayloadDelivery all, Uri node, Hash32 head, Func<CachedPayload, Task<NodeRpcResponse>> push, CancellationToken stop) : IDisposable
    {
        private readonly Lock _lock = new();
        private bool _isDisposed;

        public Hash32 Head => head;

        public bool IsAbandoned => stop.IsCancellationRequested;

        public (Hash32 Block, Task<NodeRpcResponse> Answer)? Sent { get; private set; }

        public void Send(CachedPayload block)
        {
            lock (_lock)
            {
                if (!_isDisposed && Sent is null) Sent = (block.Block.Hash, Task.Run(() => push(block)));
            }
        }

        /// <summary>What was sent stays, until somebody asks for it.</summary>
        public void Dispose()
        {
            lock (_lock)
            {
                _isDisposed = true;
                if (Sent is null) all._clients.TryRemove(new KeyValuePair<Uri, Client>(node, this));
            }
        }
    }
}
