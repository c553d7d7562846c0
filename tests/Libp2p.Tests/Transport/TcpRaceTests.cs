using System.Net;
using System.Net.Sockets;
using OpSync.Libp2p.Transport;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Transport;

public sealed class TcpRaceTests : IDisposable
{
    private readonly FakeTime _time = new();
    private readonly TcpAcceptor _server = new(new IPEndPoint(IPAddress.Loopback, 0), 4);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task More_unresponsive_addresses_than_parallel_attempts_do_not_block_the_last_one()
    {
        BlackholePort[] deaf = [.. Enumerable.Range(0, 6).Select(static _ => new BlackholePort("127.0.0.1", 0))];
        TcpRace race = new([.. deaf.Select(static d => new IPEndPoint(IPAddress.Loopback, d.Port)), _server.EndPoint], _time);
        Task<TcpWinner?> connecting = race.ConnectAsync(Ct);
        for (int i = 0; i < deaf.Length; i++)
        {
            await _time.WhenArmedAsync(1, Ct);
            _time.Advance(TcpRace.AttemptDelay);
        }

        Assert.Equal(_server.EndPoint, await AddressOfAsync(connecting));
        Assert.Equal(3, race.Left);   // three attempts were abandoned
        foreach (BlackholePort port in deaf) port.Dispose();
    }

    [Fact]
    public async Task Unresponsive_dns_does_not_delay_known_addresses()
    {
        TaskCompletionSource<IReadOnlyList<IPEndPoint>> silent = new();
        TcpRace race = new([silent.Task, Task.FromResult<IReadOnlyList<IPEndPoint>>([_server.EndPoint])], 8, _time);
        Assert.Equal(_server.EndPoint, await AddressOfAsync(race.ConnectAsync(Ct)));

        // That connection was unusable, and then the DNS response arrives.
        using TcpAcceptor other = new(new IPEndPoint(IPAddress.Loopback, 0), 4);
        Task<TcpWinner?> again = race.ConnectAsync(Ct);
        silent.SetResult([_server.EndPoint, other.EndPoint]);
        Assert.Equal(other.EndPoint, await AddressOfAsync(again));
        Assert.Null(await race.ConnectAsync(Ct));
    }

    [Fact]
    public async Task Next_address_is_tried_immediately_after_a_refused_connection()
    {
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        TcpRace race = new([(IPEndPoint)closed.LocalEndPoint!, _server.EndPoint], _time);
        Assert.Equal(_server.EndPoint, await AddressOfAsync(race.ConnectAsync(Ct)));
        Assert.Equal(SocketError.ConnectionRefused, race.Fault?.Why.SocketErrorCode);
    }

    private static async Task<IPEndPoint?> AddressOfAsync(Task<TcpWinner?> connecting)
    {
        TcpWinner? won = await connecting.WaitAsync(TestTime.Max, Ct);
        won?.Socket.Dispose();
        return won?.Address;
    }
}
