using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.SiloKit;

/// <summary>
/// A local execution client that serves blocks or scripted responses. It treats loopback as geth and reth treat a public address:
/// it accepts one connection per 30 s, and none after a Status for another chain.
/// </summary>
internal sealed class ExecutionClient : IEthBlocks, IAsyncDisposable
{
    private readonly IEthBlocks _truth;
    private readonly NodeKey _key = NodeKey.Create();
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly EthNode _node;
    private readonly Task _accepting;
    private volatile bool _hasBanned;

    /// <param name="speaksFirst">
    /// Whether it sends its Status immediately, as geth and reth do, or waits 1 second for the peer's.
    /// </param>
    public ExecutionClient(ChainSpec chain, IEthBlocks truth, bool speaksFirst = true)
    {
        _truth = truth;
        Assert.True(ForkList.TryCreate(chain, out ForkList? forks));
        EthNodeOptions options = speaksFirst ? new() { StatusGracePeriod = TimeSpan.Zero } : new();
        _node = new EthNode(
            options, _key, new EthChain(chain.ChainId, forks), this, null, NullLogger.Instance, PatientTime.Instance);
        _listener.Start();
        int port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        Url = new EnodeUrl(_key.PublicKey, "127.0.0.1", port, port).ToString();
        _accepting = AcceptAsync();
    }

    /// <summary>Overrides the correct response.</summary>
    public Func<HeadersQuery, EthResponseBuilder, CancellationToken, ValueTask>? Headers { get; init; }

    /// <inheritdoc cref="Headers"/>
    public Func<ReadOnlyMemory<Hash32>, EthResponseBuilder, CancellationToken, ValueTask>? Bodies { get; init; }

    public string Url { get; }

    public NodeKey Key => _key;

    /// <summary>Number of rejected connections.</summary>
    public int Refused { get; private set; }

    /// <summary>The peer key under which a silo tracks this client.</summary>
    public string Id => ExecutionKey.OfUrl(Url)!.Value.Value;

    /// <summary>
    /// Completes when an overridden response is requested. If both are overridden, completes on the request for bodies.
    /// </summary>
    public Task Asked => _asked.Task;

    public ServedBlockRange Served => _truth.Served;

    public ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder answer, CancellationToken cancellationToken)
    {
        if (Headers is null) return _truth.ReadHeadersAsync(query, answer, cancellationToken);
        if (Bodies is null) _asked.TrySetResult();
        return Headers(query, answer, cancellationToken);
    }

    public ValueTask ReadBodiesAsync(
        ReadOnlyMemory<Hash32> hashes, EthResponseBuilder answer, CancellationToken cancellationToken)
    {
        if (Bodies is null) return _truth.ReadBodiesAsync(hashes, answer, cancellationToken);
        _asked.TrySetResult();
        return Bodies(hashes, answer, cancellationToken);
    }

    public ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) =>
        _truth.FindNumberAsync(hash, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        _listener.Dispose();
        await _accepting;
        await _node.DisposeAsync();
        _key.Dispose();
    }

    private async Task AcceptAsync()
    {
        long? last = null;
        try
        {
            while (true)
            {
                Socket socket = await _listener.AcceptSocketAsync();
                bool isEarly = last is { } at && Stopwatch.GetElapsedTime(at) < Rest;
                last = Stopwatch.GetTimestamp();
                if (!isEarly && !_hasBanned)
                {
                    _ = TakeAsync(socket);
                    continue;
                }

                Refused++;
                socket.Close(timeout: 0);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Disposed.
        }
    }

    private async Task TakeAsync(Socket socket)
    {
        ConnectResult result = await _node.AcceptAsync(new NetworkStream(socket, ownsSocket: true));
        if (result.End?.Cause == EndCause.OtherChain) _hasBanned = true;
    }
}
