using System.Net;
using System.Net.Sockets;
using OpSync.Abuse.Kit;
using OpSync.Libp2p.Swarms;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse;

/// <summary>
/// Connection-level abuse of <c>opsync serve</c> by untrusted peers: incomplete handshakes and connection floods.
/// </summary>
[Collection(TargetCollection.Name)]
[Long]
public sealed class ConnectionAbuseTests(Target target) : IAsyncLifetime
{
    private const int SubnetsOfTest = 5_000;

    private static int s_tests;

    /// <summary>The target rate-limits handshakes per subnet, so each test uses its own subnets.</summary>
    private readonly int _firstSubnet = 2_000 + (SubnetsOfTest * Interlocked.Increment(ref s_tests));

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    /// <summary>Waits for half of the target's global handshake burst to refill, because earlier tests consume it.</summary>
    public async ValueTask InitializeAsync()
    {
        SwarmOptions limits = new();
        await Task.Delay(TimeSpan.FromSeconds(0.5 * limits.HandshakeBurst / limits.HandshakeRate), Ct);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task Junk_instead_of_a_handshake_closes_the_connection_without_leaks()
    {
        Random random = Seeds.Create(1);
        byte[][] junk =
        [
            "GET / HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray(), random.NextBytes(5_000),
            new byte[70_000], [0xff, 0xff, 0xff, 0xff, 0x0f],
            [0x16, 0x03, 0x01, 0x02, 0x00, 0x01], [.. "\x13/multistream/1.0.0\n"u8, .. random.NextBytes(2_000)],
            [.. "\x13/multistream/1.0.0\n\x07/noise\n"u8, 0xff, 0xff, .. random.NextBytes(2_000)],
            [.. "\x13/multistream/1.0.0\n\x07/noise\n"u8, 0x00, 0x20, .. random.NextBytes(32)],
        ];
        int closed = 0;
        await ForEachAsync(Rounds.Of(200, 2_000), 16, async i =>
        {
            using RawLibp2pPeer? untrusted = await RawLibp2pPeer.ConnectAsync(target.EndPoint, Source(i % 50, 1 + (i % 9)), Ct);
            if (untrusted is not null && await untrusted.TrySendAsync(junk[i % junk.Length], Ct))
            {
                untrusted.Socket.Shutdown(SocketShutdown.Send);
                await untrusted.DrainAsync(Ct);
            }

            Interlocked.Increment(ref closed);
        });

        Assert.Equal(Rounds.Of(200, 2_000), closed);
        await target.AssertUnharmedAsync();
    }

    [Fact]
    public async Task Half_open_connections_from_many_subnets_do_not_block_new_peers()
    {
        List<RawLibp2pPeer> peers = [];
        for (int i = 0; i < Rounds.Of(400, 2_000); i++)
        {
            if (await RawLibp2pPeer.ConnectAsync(target.EndPoint, Source(i % 200, 1 + (i / 200)), Ct) is { } untrusted)
                peers.Add(untrusted);
        }

        double connected = await target.AskAsConnectedAsync(), newPeerSeconds = await target.RequestAsNewPeerAsync();
        // rejected sockets are closed slightly later
        ProcessStats during = await target.WhenAsync(static f => f.Sockets <= 16 + 64);
        Assert.True(during.Sockets <= 16 + 64, $"{during.Sockets} sockets while {peers.Count} half-open connections wait");
        peers.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync(
            $"While {peers.Count} were half open: "
            + $"{connected:0.000} s (connected), {newPeerSeconds:0.000} s (new peer), {during}");
    }

    [Theory]
    [InlineData("multistream")]
    [InlineData("noise")]
    [InlineData("yamux")]
    public async Task Slow_senders_in_any_connection_phase_do_not_block_other_peers(string phase)
    {
        List<RawLibp2pPeer> slow = [];
        for (int i = 0; i < 24; i++)
        {
            RawLibp2pPeer? untrusted = phase == "yamux"
                ? await target.LetInAsync(Source(i))
                : await RawLibp2pPeer.ConnectAsync(target.EndPoint, Source(i), Ct);
            Assert.NotNull(untrusted);
            slow.Add(untrusted);
            byte[] start = phase switch
            {
                "multistream" => [0x13, (byte)'/'],
                "noise" => [.. "\x13/multistream/1.0.0\n\x07/noise\n"u8, 0x00, 0x20, 0x01],
                _ => [0, 0, 0],
            };
            Assert.True(await untrusted.TrySendAsync(start, Ct));
        }

        for (int i = 0; i < 5; i++)
        {
            // senders that time out are disconnected
            foreach (RawLibp2pPeer untrusted in slow) await untrusted.TrySendAsync(new byte[] { (byte)"/mult"[i] }, Ct);
            await target.AskAsConnectedAsync();
        }

        double newPeerSeconds = await target.RequestAsNewPeerAsync();
        slow.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync($"While {slow.Count} were slow: {newPeerSeconds:0.000} s (new peer)");
    }

    [Fact]
    public async Task Identity_churn_from_many_subnets_leaks_no_resources()
    {
        int made = 0;
        await ForEachAsync(Rounds.Of(400, 1_500), 8, async i =>
        {
            using RawLibp2pPeer? untrusted = await RawLibp2pPeer.SecureAsync(target.EndPoint, Source(i), Ct);
            if (untrusted is not null) Interlocked.Increment(ref made);
        });

        Assert.True(made > 50, $"{made} connections were made");
        await target.AssertUnharmedAsync($"{made} connections were made");
    }

    [Fact]
    public async Task Connections_are_limited_per_address_per_subnet_and_in_total()
    {
        List<(RawLibp2pPeer Stranger, Task Closed)> made = [];
        int ofAddress = await AddAsync(60, _ => Source(30), 32);
        int ofSubnet = await AddAsync(60, i => Source(30, 2 + i), 64);
        int inAll = await AddAsync(300, i => Source(i % 30, 1 + (i / 30)), 192);
        double connected = await target.AskAsConnectedAsync();
        ProcessStats during = target.Figures;

        Assert.True(ofAddress >= 16 && ofSubnet >= 32 && inAll >= 100, $"only {ofAddress}, {ofSubnet} and {inAll} were let in");
        made.ForEach(static m => m.Stranger.Dispose());
        await target.AssertUnharmedAsync(
            $"let in so far: {ofAddress} of one address, {ofSubnet} of one subnet, {inAll} in all: "
            + $"{connected:0.000} s (connected), {during}");

        // Returns the total number accepted so far. Fewer stay connected, because a peer that is idle for 1 second can be
        // evicted.
        async Task<int> AddAsync(int count, Func<int, IPAddress> source, int max)
        {
            for (int i = 0; i < count; i++)
            {
                if (await RawLibp2pPeer.SecureAsync(target.EndPoint, source(i), Ct) is { } untrusted)
                    made.Add((untrusted, untrusted.DrainAsync(Ct)));
            }

            await target.WhenAsync(_ => Connected() <= max);
            Assert.InRange(Connected(), 0, max);
            return made.Count;
        }

        int Connected() => made.Count(static m => !m.Closed.IsCompleted);
    }

    [Fact]
    public async Task Server_still_serves_and_leaks_nothing_after_thousands_of_connects_from_many_subnets()
    {
        int let = 0;
        await ForEachAsync(Rounds.Of(3_000, 10_000), 32, async i =>
        {
            using RawLibp2pPeer? untrusted = await RawLibp2pPeer.ConnectAsync(target.EndPoint, Source(i % SubnetsOfTest), Ct);
            if (untrusted is not null) Interlocked.Increment(ref let);
        });
        await target.AssertUnharmedAsync($"{let} connects reached the system");
    }

    private IPAddress Source(int subnet, int host = 1) => RawLibp2pPeer.Source(_firstSubnet + subnet, host);

    private static Task ForEachAsync(int count, int width, Func<int, Task> body) => Parallel.ForEachAsync(
        Enumerable.Range(0, count), new ParallelOptions { MaxDegreeOfParallelism = width, CancellationToken = Ct },
        (i, _) => new ValueTask(body(i)));
}
