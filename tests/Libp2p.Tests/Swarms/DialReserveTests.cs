using System.Net;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Tests.TestKit;
using OpSync.Libp2p.Transport;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Swarms;

public sealed class DialReserveTests
{
    [Theory]
    [InlineData(false, DialOutcome.Connected)]
    [InlineData(true, DialOutcome.LimitReached)]
    public async Task Hanging_dials_block_another_only_if_they_may_use_the_reserve(bool mayUseReserve, DialOutcome expected)
    {
        SwarmOptions options = new();
        await using Node local = await Node.StartAsync(options, time: new FakeTime());
        await using Node configured = await Node.StartAsync();
        using TcpAcceptor silent = new(new IPEndPoint(IPAddress.Loopback, 0), options.DialsMax);
        Multiaddr address = Multiaddr.FromEndPoint(silent.EndPoint);
        for (int i = 0; i < 220; i++) _ = local.Swarm.DialAsync(null, [address], mayUseReserve, CancellationToken.None).AsTask();

        Assert.Equal(expected, (await local.DialAsync(configured)).Outcome);
    }
}
