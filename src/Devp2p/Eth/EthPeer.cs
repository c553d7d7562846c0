using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>A connected execution client on our chain. Requests flow in both directions. Thread-safe.</summary>
/// <remarks>
/// <code>
///                 ┌── responses ──► open requests ───► requester
/// connection ─────┼── requests ───► response queue ──► connection
///                 └── other messages, such as transactions, are dropped
/// </code>
/// </remarks>
public sealed class EthPeer
{
    private static readonly TimeSpan RangeCheckInterval = TimeSpan.FromSeconds(1);

    private readonly RlpxConnection _connection;
    private readonly int _firstId;
    private readonly IEthBlocks _blocks;
    private readonly TimeProvider _time;
    private readonly ResponseQueue _responses;
    private readonly OpenRequests _requests = new();
    private readonly Lock _rangeGate = new();
    private readonly RangeUpdateSchedule _rangeUpdates;
    private EthRange _range;
    private long _usedAt;

    internal EthPeer(
        RlpxConnection connection, int firstId, HelloMessage hello, EthStatus status, bool isInbound, IEthBlocks blocks,
        ResponseMemoryBudget budget, ServedBlockRange announced, ILogger logger, TimeProvider time)
    {
        _connection = connection;
        _firstId = firstId;
        _blocks = blocks;
        _time = time;
        _responses = new ResponseQueue(connection, firstId, new EthServer(blocks, time), budget, logger, time);
        _rangeUpdates = new RangeUpdateSchedule(announced.Range, time.GetTimestamp());
        _range = status.Range;
        _usedAt = time.GetTimestamp();
        ClientName = hello.ClientName;
        ForkId = status.ForkId;
        IsInbound = isInbound;
    }

    public NodePublicKey Key => _connection.Remote;

    /// <summary>The client name and version that the peer reports.</summary>
    public string ClientName { get; }

    /// <summary>The peer's fork ID at connection time. An unknown next hardfork warrants a warning.</summary>
    public ForkId ForkId { get; }

    public bool IsInbound { get; }

    /// <summary>
    /// The block range that the peer announced. It may have more: op-reth announces only every few minutes, and only genesis for
    /// a while after its first sync. Do not use this to rule out a request.
    /// </summary>
    public EthRange Range
    {
        get
        {
            lock (_rangeGate) return _range;
        }
    }

    /// <summary>How the connection ended; null while it has not.</summary>
    public ConnectionEnd? End => _connection.End;

    /// <summary>Time since either side last requested blocks.</summary>
    internal TimeSpan IdleFor => _time.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>
    /// Requests up to <see cref="EthProtocol.ItemsMax"/> headers. Validate the response with <see cref="HeadersQuery.TryMatch"/>.
    /// </summary>
    public ValueTask<EthReply> GetHeadersAsync(HeadersQuery query, TimeSpan timeout, CancellationToken cancellationToken) =>
        RequestAsync(EthMessageId.GetBlockHeaders, query.Count, query.Write, timeout, cancellationToken);

    /// <summary>
    /// Requests up to <see cref="EthProtocol.ItemsMax"/> bodies. A response is limited to 2 MiB and may be partial;
    /// <see cref="BodyMatcher"/> matches the bodies to headers.
    /// </summary>
    public ValueTask<EthReply> GetBodiesAsync(
        ReadOnlyMemory<Hash32> hashes, TimeSpan timeout, CancellationToken cancellationToken) =>
        RequestAsync(
            EthMessageId.GetBlockBodies, hashes.Length, id => HashesQuery.Write(id, hashes.Span), timeout, cancellationToken);

    /// <summary>
    /// Requests the receipts of up to <see cref="EthProtocol.ItemsMax"/> blocks. A response may be partial or skip blocks; use
    /// <see cref="Codec.Receipts.ReceiptList"/> to match them.
    /// </summary>
    public ValueTask<EthReply> GetReceiptsAsync(
        ReadOnlyMemory<Hash32> hashes, TimeSpan timeout, CancellationToken cancellationToken) =>
        RequestAsync(
            EthMessageId.GetReceipts, hashes.Length, id => HashesQuery.Write(id, hashes.Span), timeout, cancellationToken);

    /// <summary>Closes the connection. No effect if it has already ended.</summary>
    /// <param name="cause">The cause reported locally.</param>
    /// <param name="reason">The reason sent to the peer.</param>
    public void Close(EndCause cause, DisconnectReason reason) => _connection.Close(cause, reason);

    /// <summary>Reads and serves until the connection ends, then disposes it.</summary>
    internal async Task RunAsync()
    {
        Task serving = _responses.RunAsync();
        Task announcing = SendRangeUpdatesAsync();
        while (true)
        {
            RlpxMessage message = await _connection.ReadAsync(CancellationToken.None);
            if (message.IsNone) break;
            if (!await TryTakeAsync(message)) _connection.Close(EndCause.BadMessage, DisconnectReason.SubprotocolError);
        }

        _requests.EndAll();
        await serving;
        await announcing;
        await _connection.DisposeAsync();
    }

    private async ValueTask<EthReply> RequestAsync(
        EthMessageId messageId, int itemsMax, Func<ulong, byte[]> write, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(itemsMax, EthProtocol.ItemsMax);
        if (_requests.Begin(messageId + 1, itemsMax) is not { } request)
            return new EthReply(End is null ? EthOutcome.Busy : EthOutcome.Ended);
        Volatile.Write(ref _usedAt, _time.GetTimestamp());
        _connection.ReceivedSizeMax = EthProtocol.MessageSizeMax;   // never lowered again: the response may arrive late
        using Deadline deadline = new(timeout, _time, cancellationToken);
        try
        {
            if (!await SendAsync(messageId, write(request.Id), deadline.Token))
                request.TryComplete(new EthReply(EthOutcome.Ended));
            return await request.Reply.WaitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            // The response may have just arrived. In that case return it, so that its buffer is released.
            EthReply none = new(cancellationToken.IsCancellationRequested ? EthOutcome.Cancelled : EthOutcome.Timeout);
            return request.TryComplete(none) ? none : await request.Reply;
        }
        finally
        {
            _requests.Remove(request);
        }
    }

    /// <summary>Sends BlockRangeUpdate messages when they are due.</summary>
    private async Task SendRangeUpdatesAsync()
    {
        using PeriodicTimer timer = new(RangeCheckInterval, _time);
        try
        {
            while (await timer.WaitForNextTickAsync(_connection.Ended))
            {
                EthRange served = _blocks.Served.Range;
                if (!_rangeUpdates.ShouldSend(served, _time.GetElapsedTime(_rangeUpdates.SentAt))) continue;
                _rangeUpdates.MarkSent(served, _time.GetTimestamp());
                await SendAsync(EthMessageId.BlockRangeUpdate, served.ToRlp(), _connection.Ended);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection has ended.
        }
    }

    private ValueTask<bool> SendAsync(EthMessageId id, ReadOnlyMemory<byte> message, CancellationToken cancellationToken) =>
        _connection.SendAsync(_firstId + (int)id, message, cancellationToken);

    /// <summary>Handles a message and takes ownership of its buffer. Returns false if the connection must be closed.</summary>
    private async ValueTask<bool> TryTakeAsync(RlpxMessage message)
    {
        EthMessageId id = (EthMessageId)(message.Id - _firstId);
        if (id is EthMessageId.BlockHeaders or EthMessageId.BlockBodies or EthMessageId.Receipts)
            return _requests.TryTake(id, message);

        EthRequest request;
        using (message)
        {
            switch (id)
            {
                case EthMessageId.GetBlockHeaders or EthMessageId.GetBlockBodies:
                case EthMessageId.GetReceipts or EthMessageId.GetPooledTransactions:
                    if (!EthRequest.TryRead(id, message.Payload.Span, _time.GetTimestamp(), out request)) return false;
                    break;
                case EthMessageId.BlockRangeUpdate:
                    return TryUpdateRange(message.Payload.Span);
                case EthMessageId.Status or > EthMessageId.BlockRangeUpdate:
                    return false;
                default:
                    return true;
            }
        }

        Volatile.Write(ref _usedAt, _time.GetTimestamp());
        await _responses.AddAsync(request);
        return true;
    }

    private bool TryUpdateRange(ReadOnlySpan<byte> message)
    {
        if (!EthRange.TryRead(message, out EthRange range) || !range.IsValid) return false;
        lock (_rangeGate) _range = range;
        return true;
    }
}
