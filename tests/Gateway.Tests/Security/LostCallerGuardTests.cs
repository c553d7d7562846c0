using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>A lost machine gives up its streams, and a reader that only pauses keeps them.</summary>
public sealed class LostCallerGuardTests
{
    private const string Route = "/v1/chains/samples/stream";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(8, 60, true)]
    [InlineData(8, 59, false)]
    [InlineData(0, 119, false)]   // between two probes of a paused reader
    [InlineData(1, 120, false)]   // the next probe is in flight, or was dropped
    public void Caller_is_lost_after_a_minute_in_which_several_packets_got_no_acknowledgment(
        int unanswered, int seconds, bool isLost) => Assert.Equal(
        isLost, new LostCallerGuard(new GatewayLimits().AcknowledgmentTimeout).IsLost(unanswered, TimeSpan.FromSeconds(seconds)));

    [Fact]
    public async Task Stream_of_a_lost_machine_frees_its_slot_and_that_of_a_paused_reader_continues()
    {
        Skip.UnlessLinux();
        FakeChainTip tip = new();
        tip.Grow(1, 699);
        GatewayLimits limits = new() { CallerStreamsMax = 1, AcknowledgmentTimeout = TimeSpan.FromSeconds(2) };
        await using TestGateway gateway = await TestGateway.OpenAsync(limits, grains: tip.Over);
        using HttpClient replacement = gateway.NewClient(TestGateway.Streamer);

        // These blocks exceed the reader's receive window.
        using StreamReader paused = new(await gateway.Client.GetStreamAsync($"{Route}?from=1&to=700", Token));
        using Socket lost = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await lost.ConnectAsync(IPAddress.Loopback, gateway.Address.Port, Token);
        string request = $"GET {Route}?from=700 HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {TestGateway.Streamer.Token}";
        await lost.SendAsync(Encoding.ASCII.GetBytes($"{request}\r\n\r\n"), Token);
        await lost.ReceiveAsync(new byte[1], Token);
        Assert.Equal(HttpStatusCode.TooManyRequests, await ReplaceAsync());

        DropIncomingPackets(lost);
        tip.Grow(700, 700);

        // A recent kernel gives up by itself after 160 s.
        await TestTime.UntilAsync(ReplaceAsync, static status => status == HttpStatusCode.OK).WaitAsync(TestTime.Max / 2, Token);
        Assert.Contains("""{"type":"end","number":700""", await paused.ReadToEndAsync(Token), StringComparison.Ordinal);

        async Task<HttpStatusCode> ReplaceAsync()
        {
            using HttpResponseMessage response = await replacement.GetAsync($"{Route}?from=1&to=1", Token);
            return response.StatusCode;
        }
    }

    /// <summary>Attaches a filter to the socket, so that the kernel acknowledges nothing.</summary>
    private static void DropIncomingPackets(Socket socket)
    {
        const int socketLevel = 1;
        const int attachFilter = 26;
        long[] program = GC.AllocateArray<long>(1, pinned: true);
        program[0] = 0x06;   // BPF: return 0
        nint[] header = [program.Length, Marshal.UnsafeAddrOfPinnedArrayElement(program, 0)];
        socket.SetRawSocketOption(socketLevel, attachFilter, MemoryMarshal.AsBytes(header.AsSpan()));
        GC.KeepAlive(program);
    }
}
