using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>A node of the discovery network (discv5 v5.1): it looks for others as long as it lives, and lets itself be
/// found.</summary>
/// <remarks>
/// <code>
///            datagrams                       messages of proven nodes
/// UDP socket ────────► PacketRates ─► SessionLayer ─► DiscoveryCore ─► RecordFeed ─► Found
///      ▲                               handshakes,      │   │   │        filter,
///      └────────── Outbox ◄─────────── keys, calls ◄────┘   │   │        no repeats
///                                                           │   ├─ NodeTable     who is there
///                     timer, 10 times a second ─────────────┘   ├─ Lookup        walks to random ids
///                                                               ├─ Bootstrap     whom to begin with
///                                                               └─ EndpointVote  where others see us
/// </code>
/// Only this class has a socket and a clock. Everything behind the socket runs under one lock: a step takes microseconds, and a
/// handshake less than a millisecond. Safe for any thread.
/// </remarks>
public sealed class DiscoveryService : IAsyncDisposable
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100), ErrorBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Time without an answer after which the operator hears of it.</summary>
    private static readonly TimeSpan IsolationWarningDelay = TimeSpan.FromSeconds(30);

    private readonly DiscoveryOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly long _startedAt;
    private readonly CancellationTokenSource _stop = new();
    private readonly RandomNumberGenerator _random = RandomNumberGenerator.Create();
    private readonly DiscoverySocket _socket;
    private readonly RecordFeed _feed;
    private readonly Lock _gate = new();   // guards the core and sending
    private readonly DiscoveryCore _core;
    private readonly ITimer _timer;
    private readonly Task _work;
    private NodeRecord _loggedRecord;   // these three belong to the timer
    private TimeSpan? _isolatedSince = TimeSpan.Zero;
    private bool _isIsolationLogged;
    private bool _isDisposed;

    private DiscoveryService(
        DiscoverySocket socket, NodeKey key, LocalRecord local, DiscoveryOptions options, RecordFeed feed, TimeProvider time,
        ILogger logger)
    {
        (_socket, _options, _feed, _time, _logger) = (socket, options, feed, time, logger);
        _startedAt = time.GetTimestamp();
        _loggedRecord = local.Record;
        _core = new DiscoveryCore(key, local, options, _random);
        Log.Started(logger, socket.Local, options.Bootnodes.Count);
        _work = Task.WhenAll(ReceiveAsync(), new BootnodeResolver(options, time, logger).RunAsync(AddBootnode, _stop.Token));
        _timer = time.CreateTimer(static self => ((DiscoveryService)self!).OnTick(), this, TimeSpan.Zero, TickInterval);
    }

    /// <summary>Records that were found, for one reader. All have a good signature and passed the filter. Whether a node listens
    /// at its TCP port is not known. It comes again with a newer record, or after
    /// <see cref="DiscoveryOptions.RepeatTime"/>.</summary>
    public ChannelReader<NodeRecord> Found => _feed.Reader;

    /// <summary>The own record as it is now. Its text form is what others need to begin with us.</summary>
    public NodeRecord Record => _core.Local.Record;

    public IPEndPoint LocalEndPoint => _socket.Local;

    public DiscoveryStatus Status
    {
        get
        {
            lock (_gate) return _core.Status;
        }
    }

    /// <summary>Binds the port and begins.</summary>
    /// <param name="key">The node's key: also that of RLPx and libp2p, if they share the record. Stays the caller's, who disposes
    /// it after the service.</param>
    /// <param name="entries">What the own record says besides keys and addresses, such as the chain.</param>
    /// <param name="filter">Which records are wanted. It is called often and must not wait.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    /// <exception cref="InvalidOperationException">The record would be too large.</exception>
    /// <exception cref="SocketException">The port cannot be had.</exception>
    public static DiscoveryService Start(
        NodeKey key, NodeRecordBuilder entries, DiscoveryOptions options, Func<NodeRecord, bool> filter, TimeProvider time,
        ILogger logger)
    {
        options.Validate();
        DiscoverySocket socket = new(options.Listen, logger);
        try
        {
            NodeRecordBuilder all = entries.Copy();
            bool isCertain = !options.Listen.Address.Equals(IPAddress.Any) && !options.Listen.Address.Equals(IPAddress.IPv6Any);
            IPAddress? address = options.Advertise ?? (isCertain ? socket.Local.Address : options.Guess);
            if (address is not null) all.SetEndpoint(address, socket.Local.Port, options.TcpPort);
            LocalRecord local = new(key, all, (ulong)time.GetUtcNow().ToUnixTimeMilliseconds());
            return new DiscoveryService(socket, key, local, options, new RecordFeed(options, filter), time, logger);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Changes entries of the own record, such as the fork id when a fork begins. Others see it in some
    /// minutes.</summary>
    /// <exception cref="InvalidOperationException">The record would be too large; it stays as it was.</exception>
    public void ChangeRecord(Action<NodeRecordBuilder> change) => Step((core, _) => core.Local.Change(change));

    /// <summary>Ends the service and frees the port. Once is enough: whoever started it and the host may both do it.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        await _stop.CancelAsync();
        await _timer.DisposeAsync();
        await _work;
        lock (_gate)
        {
            _socket.Dispose();
            _core.Dispose();
        }

        _feed.End();
        _random.Dispose();
        _stop.Dispose();
    }

    private void AddBootnode(NodeContact node) => Step((core, _) => core.AddBootnode(node));

    private async Task ReceiveAsync()
    {
        byte[] buffer = new byte[Packet.SizeMax + 1];   // one more shows what is too large
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                (int size, UdpAddress from) = await _socket.ReceiveAsync(buffer, _stop.Token);
                Step((core, now) => core.Receive(buffer.AsSpan(0, size), from, now));
            }
            catch (OperationCanceledException)
            {
                // Disposed.
            }
            catch (SocketException e)
            {
                Log.ReceiveFailed(_logger, e.Message);
                await Task.Delay(ErrorBackoff, _time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                // A datagram that meets a bug must not end the service.
                Log.StepFailed(_logger, e);
            }
        }
    }

    private void OnTick()
    {
        try
        {
            Step((core, now) =>
            {
                core.Tick(now);
                ReportChanges(core, now);
            });
        }
        catch (Exception e)
        {
            // It would end the process. The next beat tries again.
            Log.StepFailed(_logger, e);
        }
    }

    /// <summary>Tells the operator what has changed.</summary>
    private void ReportChanges(DiscoveryCore core, TimeSpan now)
    {
        if (core.Local.Record != _loggedRecord)
        {
            _loggedRecord = core.Local.Record;
            Log.RecordChanged(_logger, _loggedRecord.ToString());
        }

        int proven = core.Status.Proven;
        Metrics.Nodes(proven);
        if (proven > 0)
        {
            if (_isolatedSince is not null) Log.Reached(_logger);
            (_isolatedSince, _isIsolationLogged) = (null, false);
        }
        else if (now - (_isolatedSince ??= now) >= IsolationWarningDelay && !_isIsolationLogged && _options.Bootnodes.Count > 0)
        {
            Log.Alone(_logger, _options.Bootnodes.Count);
            _isIsolationLogged = true;
        }
    }

    /// <summary>Gives the core an event, and carries out what it decides.</summary>
    private void Step(Action<DiscoveryCore, TimeSpan> step)
    {
        TimeSpan now = _time.GetElapsedTime(_startedAt);
        IReadOnlyList<NodeRecord> found;
        lock (_gate)
        {
            if (_stop.IsCancellationRequested) return;
            try
            {
                step(_core, now);
            }
            finally
            {
                _socket.Send(_core.Outbox);   // also after a failure: the outbox has to be empty for the next step
            }

            found = _core.TakeFound();
        }

        _feed.Offer(found, now);   // calls the owner's filter, so outside of the lock
    }
}
