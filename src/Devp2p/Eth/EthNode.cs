using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Result of a connection attempt.</summary>
/// <param name="Peer">The peer, if it is on our chain and was given a slot.</param>
/// <param name="End">The reason for a failure.</param>
public sealed record ConnectResult(EthPeer? Peer, ConnectionEnd? End = null);

/// <summary>A devp2p eth node: accepts and dials connections, and serves peers on our chain. Thread-safe.</summary>
/// <remarks>
/// <code>
/// stream ── handshake ── slot? ─── Hello ── Status ── slot kept? ─── peer
///              key         │no       │        │           │no
///                          └─ 04 ────┴ reason ┴─────────── 04
/// </code>
/// The caller decides which nodes to dial and when, using <see cref="FindDialRecord"/>.
/// </remarks>
/// <param name="key">The node key. The caller retains ownership.</param>
public sealed class EthNode(
    EthNodeOptions options, NodeKey key, EthChain chain, IEthBlocks blocks, IEthObserver? observer, ILogger logger,
    TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan FirstPollDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMinutes(1);

    /// <summary>Maximum wait for the current range before a Status message. A slow store must not fail the handshake.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly Capability Eth = new(EthProtocol.Name, EthProtocol.Version);
    private static readonly Dictionary<Capability, int> MessageCounts = new() { [Eth] = EthProtocol.Length };

    private readonly CancellationTokenSource _stopping = new();
    private readonly PendingInboundLimiter _pendingInbound = new(options.HandshakesMax);
    private readonly PeerSlotTable _slots = new(options, key.PublicKey.Id, blocks);
    private readonly DialBackoff _dialBackoff = new();   // locked on itself
    private readonly ResponseMemoryBudget _responseBudget = new();

    // Reading the served range makes the store check for new blocks. Without peers nothing else reads it, and the last
    // result is what the next peer is sent if the store is slow.
    private readonly ITimer _pollTimer =
        time.CreateTimer(static blocks => _ = ((IEthBlocks)blocks!).Served, blocks, FirstPollDelay, PollInterval);

    /// <summary>
    /// Nodes of other chains that share this key. Clients of those chains are handed to them, in either direction. Set before the
    /// first connection.
    /// </summary>
    public IReadOnlyList<EthNode> Others { get; set; } = [];

    /// <summary>TCP port advertised to peers; 0 for none.</summary>
    public int Port { get; set; }

    public IReadOnlyList<EthPeer> Peers => _slots.Peers;

    private EthChain Chain => chain;

    private IEthBlocks Blocks => blocks;

    /// <summary>Returns a node's dial history, including its next dial time, or null.</summary>
    public DialRecord? FindDialRecord(Hash32 node)
    {
        lock (_dialBackoff) return _dialBackoff.Find(node);
    }

    /// <summary>
    /// Whether a connection that starts with this byte is RLPx, which begins with the size of its first message. libp2p, which
    /// may share the port, begins with 0x13.
    /// </summary>
    public static bool IsRlpx(byte first) => first <= HandshakeMessage.BodySizeMax >> 8;

    /// <param name="transport">The unread stream. The node takes ownership.</param>
    /// <param name="from">The remote address. All connections without one are treated as a single host.</param>
    /// <returns>The result, once the peer is admitted or rejected.</returns>
    public async ValueTask<ConnectResult> AcceptAsync(Stream transport, IPAddress? from = null)
    {
        PendingInbound pending = new(transport, UdpAddress.From(new IPEndPoint(from ?? IPAddress.None, 0)));
        if (!_pendingInbound.TryAdd(pending, out PendingInbound? displaced))
        {
            await transport.DisposeAsync();
            return Refused(new ConnectionEnd(EndCause.NoPlace));
        }

        if (displaced is not null) await displaced.Transport.DisposeAsync();
        try
        {
            (RlpxConnection? connection, EndCause fault) = await HandshakeAsync(transport, null, _stopping.Token);
            if (connection is null) return Refused(new ConnectionEnd(fault));
            PeerSlot slot = new(connection.Remote.Id, isInbound: true, pending.From.Host);
            if (_slots.Reserve(slot) is { } refusal) Refuse(connection, refusal);
            return await JoinAsync(connection, slot, _stopping.Token);
        }
        finally
        {
            _pendingInbound.Remove(pending);
        }
    }

    public ValueTask<ConnectResult> DialAsync(NodePublicKey node, IPEndPoint address, CancellationToken cancellationToken) =>
        DialAsync(node, token => OpenAsync(address, token), cancellationToken);

    /// <summary>Disconnects all peers gracefully.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _pollTimer.DisposeAsync();
        await _slots.CloseAsync();
    }

    /// <summary>Dials a node over any stream.</summary>
    public async ValueTask<ConnectResult> DialAsync(
        NodePublicKey node, Func<CancellationToken, ValueTask<Stream?>> open, CancellationToken cancellationToken)
    {
        PeerSlot slot = new(node.Id, isInbound: false);
        if (_slots.Reserve(slot) is { } refusal) return Refused(new ConnectionEnd(refusal));
        using var either = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, cancellationToken);
        Stream? transport = null;
        try
        {
            using Deadline deadline = new(options.DialTimeout, time, either.Token);
            transport = await open(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            // The dial timed out or was canceled.
        }

        (RlpxConnection? connection, EndCause fault) =
            transport is null ? (null, EndCause.Unreachable) : await HandshakeAsync(transport, node, either.Token);
        ConnectResult result = connection is null
            ? Refused(new ConnectionEnd(fault)) : await JoinAsync(connection, slot, either.Token);
        if (result.End is null) return result;
        if (!either.IsCancellationRequested) RecordDial(node.Id, result.End, wasPeer: false);
        _slots.Release(slot);
        return result;
    }

    private static async ValueTask<Stream?> OpenAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>Maps the cancellation of a step to an end cause.</summary>
    /// <param name="outer">Canceled if the cause is local rather than a timeout.</param>
    private static EndCause CauseOfCancel(CancellationToken outer) =>
        outer.IsCancellationRequested ? EndCause.Closed : EndCause.TooSlow;

    /// <param name="remote">The key that the other side must have, if we dialled.</param>
    private async ValueTask<(RlpxConnection? Connection, EndCause Fault)> HandshakeAsync(
        Stream transport, NodePublicKey? remote, CancellationToken cancellationToken)
    {
        try
        {
            using Deadline deadline = new(options.Rlpx.HandshakeTimeout, time, cancellationToken);
            return remote is null
                ? await RlpxHandshake.AcceptAsync(transport, key, options.Rlpx, time, deadline.Token)
                : await RlpxHandshake.DialAsync(transport, key, remote, options.Rlpx, time, deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return (null, CauseOfCancel(cancellationToken));
        }
    }

    /// <summary>
    /// Turns a connection into a peer. If it is rejected, the remote is given time to read the disconnect reason.
    /// </summary>
    private async ValueTask<ConnectResult> JoinAsync(
        RlpxConnection connection, PeerSlot slot, CancellationToken cancellationToken)
    {
        try
        {
            if (connection.End is null && await NegotiateAsync(connection, slot, cancellationToken) is { } peer)
                return new ConnectResult(peer);
        }
        catch (OperationCanceledException)
        {
            connection.Abort(new ConnectionEnd(CauseOfCancel(cancellationToken)));
        }

        _slots.Release(slot);
        await connection.ReadAsync(CancellationToken.None);
        await connection.DisposeAsync();
        return Refused(connection.End!);
    }

    private ConnectResult Refused(ConnectionEnd end)
    {
        Metrics.Ended(end);
        Log.Refused(logger, end);
        return new ConnectResult(null, end);
    }

    private void Refuse(RlpxConnection connection, EndCause refusal)
    {
        DisconnectReason reason = refusal switch
        {
            EndCause.Duplicate when connection.Remote.Id == key.PublicKey.Id => DisconnectReason.SelfConnection,
            EndCause.Duplicate => DisconnectReason.AlreadyConnected,
            _ => DisconnectReason.TooManyPeers,
        };
        connection.Close(refusal, reason);
    }

    /// <summary>Exchanges Hello and Status, and hands the connection to the node for the remote's chain.</summary>
    /// <returns>The new peer, or null if the connection has ended.</returns>
    private async ValueTask<EthPeer?> NegotiateAsync(
        RlpxConnection connection, PeerSlot slot, CancellationToken cancellationToken)
    {
        connection.ReceivedSizeMax = EthProtocol.UnsolicitedSizeMax;
        HelloMessage ours = new(options.ClientName, [Eth], (ulong)Port, key.PublicKey.Point.ToArray());
        HelloMessage? hello;
        using (Deadline deadline = new(options.Rlpx.HandshakeTimeout, time, cancellationToken))
            hello = await connection.ExchangeHelloAsync(ours, deadline.Token);
        if (hello is null) return null;
        if (Capabilities.FirstIdOf(Eth, MessageCounts, hello.Capabilities) is not { } firstId)
        {
            connection.Close(EndCause.NoCommonProtocol, DisconnectReason.UselessPeer);
            return null;
        }

        EthNode node = this;
        ServedBlockRange served = default;
        EthStatus? status;
        using (Deadline deadline = new(options.StatusTimeout, time, cancellationToken))
        {
            TimeSpan gracePeriod = Others.Count > 0 ? options.MultiChainStatusGracePeriod : options.StatusGracePeriod;
            status = await StatusExchange.RunAsync(connection, firstId, gracePeriod, ChooseAsync, time, deadline.Token);
        }

        if (status is null) return null;
        if (node != this) _slots.Release(slot);
        return node.Admit(connection, firstId, hello, status.Value, served, slot);

        async Task<(EthChain, ServedBlockRange)> ChooseAsync(EthStatus? theirs)
        {
            if (theirs is { } named && !chain.IsSameChain(named))
                node = Others.FirstOrDefault(other => other.Chain.IsSameChain(named)) ?? this;
            await node.Blocks.RefreshAsync().WaitAsync(RefreshTimeout, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            served = node.Blocks.Served;
            return (node.Chain, served);
        }
    }

    /// <summary>Confirms the slot of a client on our chain and starts serving it.</summary>
    /// <param name="announced">The block range that was announced to it.</param>
    /// <returns>Null if no slot is available.</returns>
    private EthPeer? Admit(
        RlpxConnection connection, int firstId, HelloMessage hello, EthStatus status, ServedBlockRange announced, PeerSlot slot)
    {
        EthPeer peer = new(connection, firstId, hello, status, slot.IsInbound, blocks, _responseBudget, announced, logger, time);
        if (_slots.Confirm(slot, peer, RunAsync) is not { } refusal) return peer;
        Refuse(connection, refusal);
        return null;
    }

    private async Task RunAsync(PeerSlot slot, EthPeer peer)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Log.Connected(logger, peer.ClientName, slot.Node, slot.IsInbound);
        Observe(o => o.Connected(peer));
        await peer.RunAsync();
        ConnectionEnd end = peer.End!;
        Metrics.Ended(end);
        if (!slot.IsInbound) RecordDial(slot.Node, end, wasPeer: true);
        _slots.Release(slot);
        Log.Ended(logger, slot.Node, end);
        Observe(o => o.Ended(peer, end));
    }

    private void RecordDial(Hash32 node, ConnectionEnd end, bool wasPeer)
    {
        lock (_dialBackoff) _dialBackoff.Add(node, end, wasPeer, time.GetUtcNow());
    }

    private void Observe(Action<IEthObserver> call)
    {
        try
        {
            if (observer is not null) call(observer);
        }
        catch (Exception e)
        {
            Log.ObserverFailed(logger, e);
        }
    }
}
