using System.Net;
using System.Net.Sockets;

namespace OpSync.Libp2p.Transport;

/// <summary>
/// Happy Eyeballs (RFC 8305): connects to a host with several IPv4 and IPv6 addresses. Some may drop packets silently, so the
/// next attempt starts after a short delay, and the first connection wins.
/// </summary>
/// <remarks>Used by HTTP, libp2p and devp2p. Not thread-safe.</remarks>
/// <param name="lookups">
/// One address lookup per name; results join the race as they arrive. Lookups must not fail, except by cancellation together with
/// the race.
/// </param>
/// <param name="addressesMax">Maximum number of addresses to try; the rest are ignored.</param>
public sealed class TcpRace(IReadOnlyList<Task<IReadOnlyList<IPEndPoint>>> lookups, int addressesMax, TimeProvider time)
{
    public static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Maximum number of concurrent attempts, since each holds a file descriptor. The oldest is canceled at the limit.
    /// </summary>
    private const int ConcurrentAttemptsMax = 4;

    private readonly List<int> _awaited = [.. Enumerable.Range(0, lookups.Count)];
    private readonly List<Candidate> _next = [];
    private readonly HashSet<IPEndPoint> _known = [];
    private AddressFamily _last = AddressFamily.Unspecified;

    /// <summary>A race of addresses that are known.</summary>
    public TcpRace(IReadOnlyList<IPEndPoint> addresses, TimeProvider time)
        : this([Task.FromResult(addresses)], addresses.Count, time)
    {
    }

    /// <summary>The most informative failure so far; null if no address has failed.</summary>
    public (IPEndPoint Address, SocketException Why)? Fault { get; private set; }

    /// <summary>Addresses and lookups that are left to try.</summary>
    public int Left => _next.Count + _awaited.Count;

    /// <summary>Connects. If the connection proves unusable, call again to try the remaining addresses.</summary>
    /// <returns>Null if all addresses failed.</returns>
    public async Task<TcpWinner?> ConnectAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Attempt> open = [];
        Task attemptDelay = Task.CompletedTask;
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (open.Find(static a => a.Socket.IsCompleted) is { } done)
                {
                    open.Remove(done);
                    if (await done.EndAsync() is { } socket) return new TcpWinner(socket, done.Of.Address, done.Of.Lookup);
                    RecordFailure(done);
                    attemptDelay = Task.CompletedTask;
                    continue;
                }

                await TakeLookupsAsync();
                if (Left + open.Count == 0) return null;
                if (attemptDelay.IsCompleted && _next.Count > 0)
                {
                    if (open.Count == ConcurrentAttemptsMax)
                    {
                        await open[0].GiveUpAsync();
                        open.RemoveAt(0);
                    }

                    open.Add(new Attempt(TakeNext()));
                    attemptDelay = Left > 0 ? Task.Delay(AttemptDelay, time, end.Token) : Task.CompletedTask;
                }

                Task[] pending = [.. open.Select(static a => a.Socket), .. _awaited.Select(i => lookups[i])];
                await Task.WhenAny(_next.Count > 0 ? [.. pending, attemptDelay] : pending).WaitAsync(cancellationToken);
            }
        }
        finally
        {
            await end.CancelAsync();
            foreach (Attempt late in open) await late.GiveUpAsync();
            _next.InsertRange(0, open.Select(static a => a.Of));
        }
    }

    private async Task TakeLookupsAsync()
    {
        foreach (int lookup in _awaited.Where(i => lookups[i].IsCompleted).ToArray())
        {
            _awaited.Remove(lookup);
            foreach (IPEndPoint address in await lookups[lookup])
            {
                if (_known.Count < addressesMax && _known.Add(address)) _next.Add(new Candidate(address, lookup));
            }
        }
    }

    /// <summary>Returns the next candidate, alternating address families and starting with the first one listed.</summary>
    private Candidate TakeNext()
    {
        int at = Math.Max(0, _next.FindIndex(c => c.Address.AddressFamily != _last));
        Candidate next = _next[at];
        _next.RemoveAt(at);
        _last = next.Address.AddressFamily;
        return next;
    }

    /// <summary>
    /// Records a failure. Prefers "connection refused", because "unreachable" on a host without IPv6 reveals nothing about the
    /// remote.
    /// </summary>
    private void RecordFailure(Attempt failed)
    {
        if (Fault?.Why.SocketErrorCode != SocketError.ConnectionRefused) Fault = (failed.Of.Address, failed.Error!);
    }

    private readonly record struct Candidate(IPEndPoint Address, int Lookup);

    private sealed class Attempt
    {
        private readonly CancellationTokenSource _stop = new();

        public Attempt(Candidate of)
        {
            Of = of;
            Socket = OpenAsync(of.Address);
        }

        public Candidate Of { get; }

        /// <summary>Completes with null if the attempt fails.</summary>
        public Task<Socket?> Socket { get; }

        public SocketException? Error { get; private set; }

        public async Task<Socket?> EndAsync()
        {
            using (_stop) return await Socket;
        }

        public async Task GiveUpAsync()
        {
            await _stop.CancelAsync();
            (await EndAsync())?.Dispose();
        }

        private async Task<Socket?> OpenAsync(IPEndPoint address)
        {
            Socket? socket = null;
            try
            {
                socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await socket.ConnectAsync(address, _stop.Token);
                return socket;
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                socket?.Dispose();
                Error = e as SocketException;
                return null;
            }
        }
    }
}

/// <summary>The first successful connection. The receiver closes it.</summary>
/// <param name="Lookup">Index of the lookup that returned the address.</param>
public sealed record TcpWinner(Socket Socket, IPEndPoint Address, int Lookup);
