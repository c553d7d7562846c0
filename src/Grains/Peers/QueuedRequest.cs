using OpSync.Contracts.Fetching;

namespace OpSync.Grains.Peers;

/// <summary>A request in a <see cref="SendQueue"/>. It is sent in parts, as its calls are admitted.</summary>
/// <remarks>Only receipts have several parts. A request for state is cut to the calls of its first grant.</remarks>
/// <param name="since">When its caller began to wait.</param>
/// <param name="deadline">When it stops waiting for admission.</param>
internal sealed class QueuedRequest(ulong chainId, PeerRequest request, ReceiptSizes sizes, TimeSpan since, TimeSpan deadline)
{
    /// <summary>Maximum expected response of one part. Proxies and clients limit a response to 10 MB or more.</summary>
    private const int PartBytesMax = 4 << 20;

    private readonly TaskCompletionSource<PeerResponse?> _waited = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<(int First, Task<PeerResponse> Response)> _parts = [];
    private int _started;   // calls
    private bool _hasFailed;

    public ulong ChainId => chainId;

    public TimeSpan Since => since;

    public TimeSpan Deadline => deadline;

    /// <summary>The expected size of each call's response; 0 if it is small.</summary>
    public int ResponseBytes => request is GetReceiptsRequest ? sizes.ResponseBytes : 0;

    /// <summary>Returns the number of calls for the next part; 0 if there is none.</summary>
    public int CountWanted()
    {
        if (request is not GetReceiptsRequest receipts)
            return _parts.Count > 0 ? 0 : (request as GetStateItemsRequest)?.Items.Length ?? 1;
        if (_hasFailed) return 0;
        int fitting = Math.Clamp(BytesMaxOf(receipts) / sizes.ListBytes, 1, receipts.Blocks.Length);
        return Math.Clamp(fitting - _started, 0, Math.Max(1, PartBytesMax / ResponseBytes));
    }

    /// <summary>Sends the next part.</summary>
    public void Start(int calls, Func<PeerRequest, Task<PeerResponse>> send)
    {
        PeerRequest part = request;
        if (request is GetStateItemsRequest state) part = state with { Items = state.Items[..calls] };
        if (request is GetReceiptsRequest receipts)
        {
            part = receipts with
            {
                Blocks = receipts.Blocks[_started..(_started + calls)],
                BytesExpected = (int)Math.Min((long)calls * ResponseBytes, 2 * PartBytesMax),
            };
        }

        _parts.Add((_started, SendAsync()));
        _started += calls;

        async Task<PeerResponse> SendAsync()
        {
            PeerResponse response = await send(part);
            _hasFailed |= response.Value is not ReceiptsResponse;
            return response;
        }
    }

    /// <param name="refusal">Why further parts were not sent; null if none was wanted.</param>
    public void EndWait(PeerResponse? refusal) => _waited.SetResult(refusal);

    /// <summary>Waits for the end of the wait, and for the parts that were sent.</summary>
    public async Task<PeerResponse> ReadAsync()
    {
        PeerResponse? refusal = await _waited.Task;
        if (_parts.Count == 0) return refusal ?? new PeerResponse(FetchOutcome.NotAsked);
        PeerResponse first = await _parts[0].Response;
        if (request is not GetReceiptsRequest receipts) return first;

        byte[]?[] lists = new byte[]?[receipts.Blocks.Length];
        TimeSpan retryAfter = refusal?.RetryAfter ?? TimeSpan.Zero;
        foreach ((int index, Task<PeerResponse> sending) in _parts)
        {
            PeerResponse response = await sending;
            (response.Value as ReceiptsResponse)?.Lists.CopyTo(lists, index);
            if (response.RetryAfter > retryAfter) retryAfter = response.RetryAfter;
        }

        if (lists[0]?.Length > GetReceiptsRequest.ListBytesMax) return new(FetchOutcome.Failed, new OversizedReceipts());
        DropBeyond(lists, BytesMaxOf(receipts));
        return Array.Exists(lists, static list => list is not null)
            ? new PeerResponse(FetchOutcome.Good, new ReceiptsResponse(lists), retryAfter, first.Elapsed)
            : first;
    }

    private static int BytesMaxOf(GetReceiptsRequest receipts) =>
        receipts.BytesMax > 0 ? receipts.BytesMax : GetReceiptsRequest.ListBytesMax;

    /// <summary>The list of the first block is kept whatever its size, so that the caller makes progress.</summary>
    private static void DropBeyond(byte[]?[] lists, long bytesMax)
    {
        long bytes = lists[0]?.Length ?? 0;
        for (int i = 1; i < lists.Length; i++)
        {
            bytes += lists[i]?.Length ?? 0;
            if (bytes > bytesMax) lists[i] = null;
        }
    }
}
