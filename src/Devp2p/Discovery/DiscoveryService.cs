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

/// <summary>A discv5 v5.1 node: continuously discovers other nodes and responds to their queries.</summary>
/// <remarks>
/// <code>
///            datagrams                        authenticated messages
/// UDP socket ────────► rate limit ──► SessionLayer ─► DiscoveryCore ─► RecordFeed ─► Found
///      ▲                               handshakes,      │   │   │        filter,
///      └────────── Outbox ◄─────────── keys, calls ◄────┘   │   │        deduplicate
///                                                           │   ├─ NodeTable     routing table
///                     timer, 10 times a second ─────────────┘   ├─ Lookup        lookups for random IDs
///                                                               ├─ Bootstrap     bootnode requests
///                                                               └─ EndpointVote  external address
/// </code>
/// Only this class uses a socket and a clock. All processing runs under one lock: a step takes microseconds, and a handshake less
/// than a millisecond. Thread-safe.
/// </remarks>
public sealed class DiscoveryService : IAsyncDisposable
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ErrorBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Time without any responsive node after which a warning is logged.</summary>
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
    private NodeRecord _loggedRecord;   // these three are accessed only by the timer
    private TimeSpan? _isolatedSince = TimeSpan.Zero;
    private bool _isIsolationLogged;
    private bool _isDisposed;

    private DiscoveryService(
        DiscoverySocket socket, NodeKey key, LocalRecord local, DiscoveryOptions options, RecordFeed feed, TimeProvider time,
        ILogger logger)
    {
        _socket = socket;
        _options = options;
        _feed = feed;
        _time = time;
        _logger = logger;
        _startedAt = time.GetTimestamp();
        _loggedRecord = local.Record;
        _core = new DiscoveryCore(key, local, options, _random);
        Log.Started(logger, socket.Local, options.Bootnodes.Count);
        _work = Task.WhenAll(ReceiveAsync(), new BootnodeResolver(options, time, logger).RunAsync(AddBootnode, _stop.Token));
        _timer = time.CreateTimer(static self => ((DiscoveryService)self!).OnTick(), this, TimeSpan.Zero, TickInterval);
    }

    /// <summary>
    /// Discovered records, for a single reader. All have a valid signature and passed the filter; their TCP ports are not probed.
    /// A node is reported again when it has a newer record, or after <see cref="DiscoveryOptions.RepeatTime"/>.
    /// </summary>
    public ChannelReader<NodeRecord> Found => _feed.Reader;

    /// <summary>The current local ENR. Other nodes can use its text form as a bootnode.</summary>
    public NodeRecord Record => _core.Local.Record;

    public IPEndPoint LocalEndPoint => _socket.Local;

    public DiscoveryStatus Status
    {
        get
        {
            lock (_gate) return _core.Status;
        }
    }

    /// <summary>Binds the port and starts the service.</summary>
    /// <param name="key">
    /// The node key, shared with RLPx and libp2p if they share the record. The caller disposes it after the service.
    /// </param>
    /// <param name="entries">Entries of the local record other than keys and addresses, such as the chain.</param>
    /// <param name="filter">Selects the records to report. Called often; must not block.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="InvalidOperationException">The record would be too large.</exception>
    /// <exception cref="SocketException">The port cannot be bound.</exception>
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

    /// <summary>
    /// Updates entries of the local record, such as the fork ID at a hardfork. The change propagates within minutes.
    /// </summary>
    /// <exception cref="InvalidOperationException">The record would be too large; it is left unchanged.</exception>
    public void ChangeRecord(Action<NodeRecordBuilder> change) => Step((core, _) => core.Local.Change(change));

    /// <inheritdoc cref="DiscoveryCore.AccelerateSearch"/>
    public void AccelerateSearch() => Step(static (core, now) => core.AccelerateSearch(now));

    /// <summary>Returns the records of the nodes in the routing table that have responded.</summary>
    public NodeRecord[] GetTable()
    {
        lock (_gate) return [.. _core.TableRecords];
    }

    /// <summary>Stops the service and releases the port. Idempotent, because both the creator and the host may call it.</summary>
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
        byte[] buffer = new byte[Packet.SizeMax + 1];   // the extra byte detects oversized datagrams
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
                // A datagram that triggers a bug must not stop the service.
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
            // An exception in a timer callback would terminate the process. The next tick retries.
            Log.StepFailed(_logger, e);
        }
    }

    /// <summary>Logs changes of the local record and of connectivity.</summary>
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
            _isolatedSince = null;
            _isIsolationLogged = false;
        }
        else if (now - (_isolatedSince ??= now) >= IsolationWarningDelay && !_isIsolationLogged && _options.Bootnodes.Count > 0)
        {
            Log.Alone(_logger, _options.Bootnodes.Count);
            _isIsolationLogged = true;
        }
    }

    /// <summary>Passes an event to the core, then sends its packets and publishes its records.</summary>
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
