using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace OpSync.Bench.Processes.Scale;

/// <summary>A TCP proxy on loopback that adds a round-trip time, half of it in each direction.</summary>
internal sealed class DelayingProxy : IAsyncDisposable
{
    private const int SegmentBytes = 64 << 10;

    /// <summary>Far more than is in flight during the delay, so the proxy does not limit the bandwidth.</summary>
    private const int SegmentsMax = 4_096;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly int _targetPort;
    private readonly TimeSpan _delay;
    private readonly Task _accepting;
    private long _bytes;

    public DelayingProxy(int targetPort, TimeSpan roundTrip)
    {
        _targetPort = targetPort;
        _delay = roundTrip / 2;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Bytes that it has received, in both directions.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true) _ = ConnectAsync(await _listener.AcceptTcpClientAsync(_stop.Token));
    }

    private async Task ConnectAsync(TcpClient accepted)
    {
        using TcpClient client = accepted;
        using TcpClient server = new() { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, _targetPort, _stop.Token);
        await Task.WhenAny(CopyAsync(client.GetStream(), server.GetStream()), CopyAsync(server.GetStream(), client.GetStream()));
    }

    private async Task CopyAsync(Stream from, Stream to)
    {
        var segments = Channel.CreateBounded<(byte[] Buffer, int Length, long ReceivedAt)>(SegmentsMax);
        _ = ReceiveAsync(from, segments.Writer);
        await foreach ((byte[] buffer, int length, long receivedAt) in segments.Reader.ReadAllAsync(_stop.Token))
        {
            TimeSpan wait = _delay - Stopwatch.GetElapsedTime(receivedAt);
            if (wait > TimeSpan.Zero) await Task.Delay(wait, _stop.Token);
            await to.WriteAsync(buffer.AsMemory(0, length), _stop.Token);
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private async Task ReceiveAsync(Stream from, ChannelWriter<(byte[], int, long)> segments)
    {
        byte[] received = new byte[SegmentBytes];
        try
        {
            while (await from.ReadAsync(received, _stop.Token) is > 0 and int length)
            {
                byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
                received.AsSpan(0, length).CopyTo(buffer);
                Interlocked.Add(ref _bytes, length);
                await segments.WriteAsync((buffer, length, Stopwatch.GetTimestamp()), _stop.Token);
            }
        }
        finally
        {
            segments.Complete();
        }
    }
}
