using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>
/// Sends a new payload to waiting execution clients while it is still being stored. This changes no head: the forkchoice update
/// follows once the chain has the block.
/// </summary>
internal sealed class EarlyPayloadDelivery
{
    private readonly ConcurrentDictionary<Uri, Client> _clients = new();

    /// <summary>
    /// Registers a client to receive the child of its current block, until the result is disposed. Has no effect if that block
    /// was already sent.
    /// </summary>
    /// <param name="head">The client's latest block.</param>
    /// <param name="push">Sends a payload.</param>
    /// <param name="stop">Canceled when the client is no longer driven.</param>
    public IDisposable Expect(Uri node, Hash32 head, Func<CachedPayload, Task<NodeRpcResponse>> push, CancellationToken stop)
    {
        Client client = new(this, node, head, push, stop);
        return _clients.AddOrUpdate(
            node, client, (_, before) => before.Head == head && before.Sent is { Answer.IsCanceled: false } ? before : client);
    }

    /// <summary>Handles a newly received signed block.</summary>
    public void OnBlock(CachedPayload block)
    {
        foreach (KeyValuePair<Uri, Client> entry in _clients)
        {
            if (entry.Value.IsAbandoned) _clients.TryRemove(entry);   // a payload was sent, but its response was never collected
            else if (entry.Value.Head == block.Block.ParentHash) entry.Value.Send(block);
        }
    }

    /// <summary>Returns the client's response to a payload that was sent early, or null if this block was not sent.</summary>
    public Task<NodeRpcResponse>? Take(Uri node, Hash32 block) =>
        _clients.TryRemove(node, out Client? client) && client.Sent is { Answer.IsCanceled: false } sent && sent.Block == block
            ? sent.Answer : null;

    private sealed class Client(
        EarlyPayloadDelivery all, Uri node, Hash32 head, Func<CachedPayload, Task<NodeRpcResponse>> push, CancellationToken stop)
        : IDisposable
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

        /// <summary>Unregisters the client. A sent payload's response is retained until it is collected.</summary>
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
