using System.Net;
using System.Net.Sockets;

namespace OpSync.Libp2p.Transport;

/// <summary>Connects to somebody who has several addresses, of both families. Some of them may lead nowhere, without a word: so
/// the next one is tried beside it after a moment, and the first connection counts (RFC 8305).</summary>
/// <remarks>HTTP, libp2p and devp2p all connect through this. For one caller at a time.</remarks>
/// <param name="lookups">The addresses of each name, which join as they become known. None may fail, other than by being
/// cancelled together with the race.</param>
/// <param name="addressesMax">Addresses that are taken; the rest is ignored.</param>
public sealed class TcpRace(IReadOnlyList<Task<IReadOnlyList<IPEndPoint>>> lookups, int addressesMax, TimeProvider time)
{
    public static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Each attempt is an open file. Beyond so many, the oldest gives way.</summary>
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

    /// <summary>The failure that tells the most so far; null if no address has failed.</summary>
    public (IPEndPoint Address, SocketException Why)? Fault { get; private set; }

    /// <summary>Addresses and lookups that are left to try.</summary>
    public int Left => _next.Count + _awaited.Count;

    /// <summary>Connects. If the connection is of no use, another call goes on with the other addresses.</summary>
    /// <returns>Null if nobody answers at any.</returns>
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

    /// <summary>Both families in turn, beginning with the one that comes first.</summary>
    private Candidate TakeNext()
    {
        int at = Math.Max(0, _next.FindIndex(c => c.Address.AddressFamily != _last));
        Candidate next = _next[at];
        _next.RemoveAt(at);
        _last = next.Address.AddressFamily;
        return next;
    }

    /// <summary>A machine without IPv6 says "no way" to such an address, which tells nothing of the other end.</summary>
    private void RecordFailure(Attempt failed)
    {
        if (Fault?.Why.SocketErrorCode != SocketError.ConnectionRefused) Fault = (failed.Of.Address, failed.Error!);
    }

    private readonly record struct Candidate(IPEndPoint Address, int Lookup);

    private sealed class Attempt
    {
        private readonly CancellationTokenSource _stop = new();

        public Attempt(Candidate of) => (Of, Socket) = (of, OpenAsync(of.Address));

        public Candidate Of { get; }

        /// <summary>Ends with null if no connection comes about.</summary>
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

/// <summary>The connection that came about first. Whoever gets it closes it.</summary>
/// <param name="Lookup">The index of the lookup that gave the address.</param>
public sealed record TcpWinner(Socket Socket, IPEndPoint Address, int Lookup);
