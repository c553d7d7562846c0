using OpSync.Libp2p.Protocols.Ping;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Tests.TestKit;
using OpSync.PeerKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Protocols;

public sealed class PingTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Ping_is_answered_in_both_directions_and_not_without_a_connection()
    {
        await using Node a = await Node.StartAsync(), b = await Node.StartAsync();
        Assert.False(await Ping.TryAsync(a.Swarm, b.Id, Ct));
        await a.ConnectAsync(b);
        Assert.True(await Ping.TryAsync(a.Swarm, b.Id, Ct));
        await b.IdentifiedAsync(a.Id);
        Assert.True(await Ping.TryAsync(b.Swarm, a.Id, Ct));
    }

    [Fact]
    public async Task Ping_fails_if_the_echo_is_wrong_or_missing()
    {
        await using Node a = await Node.StartAsync(), b = await Node.StartAsync();
        b.Swarm.Handle(PingProtocol.ProtocolId, static async (request, ct) => await request.Stream.WriteAsync(new byte[32], ct));
        await a.ConnectAsync(b);
        Assert.False(await Ping.TryAsync(a.Swarm, b.Id, Ct));
        b.Swarm.Handle(PingProtocol.ProtocolId, static (_, _) => default);
        Assert.False(await Ping.TryAsync(a.Swarm, b.Id, Ct));
    }

    [Fact]
    public async Task Stream_with_too_many_pings_is_reset()
    {
        await using Node a = await Node.StartAsync(), b = await Node.StartAsync();
        await a.ConnectAsync(b);
        OpenResult open = await a.Swarm.OpenStreamAsync(b.Id, [PingProtocol.ProtocolId], Ct);
        await using Libp2pStream stream = open.Stream!;
        byte[] ping = new byte[PingProtocol.Size];
        int echoed = 0;
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            for (; echoed < 10_000; echoed++)
            {
                await stream.WriteAsync(ping, Ct);
                await stream.ReadExactlyAsync(ping, Ct);
            }
        });
        Assert.True(echoed >= PingProtocol.Burst);
    }

    [Fact]
    public async Task Peer_may_have_two_inbound_ping_streams_and_a_third_is_reset()
    {
        await using Node a = await Node.StartAsync(), b = await Node.StartAsync();
        await a.ConnectAsync(b);
        await using Libp2pStream first = await OpenAsync(), second = await OpenAsync();
        for (int i = 0; i < 3; i++)
        {
            await PingAsync(first);
            await PingAsync(second);
        }

        await using (Libp2pStream extra = await OpenAsync())
            await Assert.ThrowsAnyAsync<IOException>(() => PingAsync(extra));
        await PingAsync(first);
        await PingAsync(second);

        async Task<Libp2pStream> OpenAsync() => (await a.Swarm.OpenStreamAsync(b.Id, [PingProtocol.ProtocolId], Ct)).Stream!;

        static async Task PingAsync(Libp2pStream stream)
        {
            byte[] ping = new byte[PingProtocol.Size];
            await stream.WriteAsync(ping, Ct);
            await stream.ReadExactlyAsync(ping, Ct);
        }
    }
}
