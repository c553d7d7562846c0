using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>In-flight requests to one peer. Thread-safe.</summary>
internal sealed class OpenRequests
{
    /// <summary>Maximum number of in-flight requests. geth and reth serve that many in order.</summary>
    public const int CountMax = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, OpenRequest> _open = [];
    private ulong _lastId;
    private bool _isEnded;

    /// <summary>The request; null if too many are open, or the connection has ended.</summary>
    public OpenRequest? Begin(EthMessageId responseType, int itemsMax)
    {
        lock (_gate)
        {
            if (_isEnded || _open.Count == CountMax) return null;
            OpenRequest request = new(++_lastId, responseType, itemsMax);
            _open.Add(request.Id, request);
            return request;
        }
    }

    /// <summary>Removes a request. A late response to it is dropped.</summary>
    public void Remove(OpenRequest request)
    {
        lock (_gate) _open.Remove(request.Id);
    }

    /// <summary>Passes a response to its requester, or drops it if there is none.</summary>
    /// <returns>False if the response is malformed.</returns>
    public bool TryTake(EthMessageId id, RlpxMessage message)
    {
        OpenRequest? request = null;
        bool isRead = NumberedList.TryReadId(message.Payload.Span, out ulong requestId);
        lock (_gate)
        {
            if (isRead && _open.TryGetValue(requestId, out request) && request.ResponseType == id) _open.Remove(requestId);
            else request = null;
        }

        EthItems? items = request is null ? null : EthItems.Read(message, request.ItemsMax);
        if (items is null) message.Dispose();
        if (request is null) return isRead;
        if (!request.TryComplete(new EthReply(items is null ? EthOutcome.Malformed : EthOutcome.Ok, items))) items?.Dispose();
        return items is not null;
    }

    public void EndAll()
    {
        lock (_gate)
        {
            _isEnded = true;
            foreach (OpenRequest request in _open.Values) request.TryComplete(new EthReply(EthOutcome.Ended));
            _open.Clear();
        }
    }
}

/// <summary>One of our requests.</summary>
internal sealed class OpenRequest(ulong id, EthMessageId responseType, int itemsMax)
{
    private readonly TaskCompletionSource<EthReply> _reply = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ulong Id { get; } = id;

    public EthMessageId ResponseType { get; } = responseType;

    public int ItemsMax { get; } = itemsMax;

    public Task<EthReply> Reply => _reply.Task;

    /// <summary>Ends the request; false if it has ended already.</summary>
    public bool TryComplete(EthReply reply) => _reply.TrySetResult(reply);
}
