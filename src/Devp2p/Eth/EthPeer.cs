using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>An execution client that follows our chain: it can be asked for blocks, and asks for them itself. Safe for any
/// thread.</summary>
/// <remarks>
/// <code>
///                 ┌── answers ────► open requests ──► whoever asked
/// connection ─────┼── requests ───► answer queue ───► connection
///                 └── the rest, such as transactions, is dropped
/// </code>
/// </remarks>
public sealed class EthPeer
{
    private static readonly TimeSpan s_rangeCheckInterval = TimeSpan.FromSeconds(1);

    private readonly RlpxConnection _connection;
    private readonly int _firstId;
    private readonly IEthBlocks _blocks;
    private readonly TimeProvider _time;
    private readonly ResponseQueue _responses;
    private readonly OpenRequests _requests = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _rangeGate = new();
    private readonly RangeUpdateSchedule _rangeUpdates;
    private EthRange _range;
    private long _usedAt;

    internal EthPeer(
        RlpxConnection connection, int firstId, HelloMessage hello, EthStatus status, bool isInbound, IEthBlocks blocks,
        ResponseMemoryBudget budget, ServedBlockRange announced, ILogger logger, TimeProvider time)
    {
        (_connection, _firstId, _blocks, _time) = (connection, firstId, blocks, time);
        _responses = new ResponseQueue(connection, firstId, new EthServer(blocks, time), budget, logger);
        _rangeUpdates = new RangeUpdateSchedule(announced.Range, time.GetTimestamp());
        _range = status.Range;
        _usedAt = time.GetTimestamp();
        (ClientName, ForkId, IsInbound) = (hello.ClientName, status.ForkId, isInbound);
    }

    public NodePublicKey Key => _connection.Remote;

    /// <summary>Name and version of its program, as it says.</summary>
    public string ClientName { get; }

    /// <summary>The rules that it followed when it connected. A next fork that we do not know is worth a warning.</summary>
    public ForkId ForkId { get; }

    public bool IsInbound { get; }

    /// <summary>What it says it holds. It may hold more: op-reth tells of new blocks only every few minutes, and after its
    /// first sync says nothing but genesis for a while. So ask, and judge by the answer.</summary>
    public EthRange Range
    {
        get
        {
            lock (_rangeGate) return _range;
        }
    }

    /// <summary>How the connection ended; null while it has not.</summary>
    public ConnectionEnd? End => _connection.End;

    /// <summary>Time since blocks were last asked for, by either side.</summary>
    internal TimeSpan IdleFor => _time.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>Asks for headers, up to <see cref="EthProtocol.ItemsMax"/>. Whether they are those of the query is for
    /// <see cref="HeadersQuery.TryMatch"/> to say.</summary>
    public ValueTask<EthReply> GetHeadersAsync(HeadersQuery query, TimeSpan timeout, CancellationToken cancellationToken) =>
        RequestAsync(EthMessageId.GetBlockHeaders, query.Count, query.Write, timeout, cancellationToken);

    /// <summary>Asks for bodies, up to <see cref="EthProtocol.ItemsMax"/>. An answer has at most 2 MiB, so it may end early;
    /// <see cref="BodyMatcher"/> tells whose they are.</summary>
    public ValueTask<EthReply> GetBodiesAsync(
        ReadOnlyMemory<Hash32> hashes, TimeSpan timeout, CancellationToken cancellationToken) =>
        RequestAsync(
            EthMessageId.GetBlockBodies, hashes.Length, id => HashesQuery.Write(id, hashes.Span), timeout, cancellationToken);

    /// <summary>Asks for the receipts of blocks, up to <see cref="EthProtocol.ItemsMax"/>. An answer may end early, or leave
    /// blocks out; <see cref="Codec.Receipts.ReceiptList"/> tells whose they are.</summary>
    public ValueTask<EthReply> GetReceiptsAsync(
        ReadOnlyMemory<Hash32> hashes, TimeSpan timeout, CancellationToken cancellationToken) =>
        RequestAsync(
            EthMessageId.GetReceipts, hashes.Length, id => HashesQuery.Write(id, hashes.Span), timeout, cancellationToken);

    /// <summary>Ends the connection. Without effect once it has ended.</summary>
    /// <param name="cause">What others are told on this side.</param>
    /// <param name="reason">What the peer is told.</param>
    public void Close(EndCause cause, DisconnectReason reason) => _connection.Close(cause, reason);

    /// <summary>Reads and serves until the connection has ended, and gives it back.</summary>
    internal async Task RunAsync()
    {
        Task serving = _responses.RunAsync(_ended.Token), announcing = SendRangeUpdatesAsync();
        while (true)
        {
            RlpxMessage message = await _connection.ReadAsync(CancellationToken.None);
            if (message.IsNone) break;
            if (!await TryTakeAsync(message)) _connection.Close(EndCause.BadMessage, DisconnectReason.SubprotocolError);
        }

        _requests.EndAll();
        await _ended.CancelAsync();
        await serving;
        await announcing;
        await _connection.DisposeAsync();
        _ended.Dispose();
    }

    private async ValueTask<EthReply> RequestAsync(
        EthMessageId messageId, int itemsMax, Func<ulong, byte[]> write, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(itemsMax, EthProtocol.ItemsMax);
        if (_requests.Begin(messageId + 1, itemsMax) is not { } request)
            return new EthReply(End is null ? EthOutcome.Busy : EthOutcome.Ended);
        Volatile.Write(ref _usedAt, _time.GetTimestamp());
        _connection.ReceivedSizeMax = EthProtocol.MessageSizeMax;   // for good: the answer may come too late
        using Deadline deadline = new(timeout, _time, cancellationToken);
        try
        {
            if (!await SendAsync(messageId, write(request.Id), deadline.Token))
                request.TryComplete(new EthReply(EthOutcome.Ended));
            return await request.Reply.WaitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            // The answer may have come in this very moment, and then somebody has to give its memory back.
            EthReply none = new(cancellationToken.IsCancellationRequested ? EthOutcome.Cancelled : EthOutcome.Timeout);
            return request.TryComplete(none) ? none : await request.Reply;
        }
        finally
        {
            _requests.Remove(request);
        }
    }

    /// <summary>Tells the peer what is held, whenever it is time to.</summary>
    private async Task SendRangeUpdatesAsync()
    {
        using PeriodicTimer timer = new(s_rangeCheckInterval, _time);
        try
        {
            while (await timer.WaitForNextTickAsync(_ended.Token))
            {
                EthRange served = _blocks.Served.Range;
                if (!_rangeUpdates.ShouldSend(served, _time.GetElapsedTime(_rangeUpdates.SentAt))) continue;
                _rangeUpdates.MarkSent(served, _time.GetTimestamp());
                await SendAsync(EthMessageId.BlockRangeUpdate, served.ToRlp(), _ended.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection has ended.
        }
    }

    private ValueTask<bool> SendAsync(EthMessageId id, ReadOnlyMemory<byte> message, CancellationToken cancellationToken) =>
        _connection.SendAsync(_firstId + (int)id, message, cancellationToken);

    /// <summary>Takes a message and its memory. False for one that ends the connection.</summary>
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
