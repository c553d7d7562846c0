using OpSync.Abuse.Kit;
using OpSync.Libp2p.Yamux;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse;

/// <summary>Stream-level abuse of <c>opsync serve</c> by connected untrusted peers.</summary>
[Collection(TargetCollection.Name)]
[Long]
public sealed class StreamAbuseTests(Target target)
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Opening_and_resetting_streams_in_a_loop_closes_the_connection()
    {
        using RawLibp2pPeer untrusted = await SecureAsync(0);
        Task<long> reading = untrusted.DrainAsync(Ct);
        uint id = 1;
        bool open = true;
        for (int round = 0; round < 2_000 && open && !reading.IsCompleted; round++)
        {
            List<YamuxHeader> frames = [];
            for (int i = 0; i < 32; i++, id += 2)
            {
                frames.Add(new YamuxHeader(YamuxType.WindowUpdate, YamuxFlags.Syn, id, 0));
                frames.Add(new YamuxHeader(YamuxType.WindowUpdate, YamuxFlags.Rst, id, 0));
            }

            open = await untrusted.TrySendAsync(frames, Ct);
        }

        await reading.WaitAsync(TestTime.Max, Ct);   // closed by the server
        await target.AssertUnharmedAsync($"the connection ended after {id / 2} streams");
    }

    [Theory]
    [InlineData("ping flood")]
    [InlineData("window overflow")]
    [InlineData("data beyond the window")]
    [InlineData("frame of 4 GiB")]
    [InlineData("wrong version")]
    [InlineData("stream id of ours")]
    [InlineData("frames of unknown streams")]
    public async Task Yamux_protocol_violation_closes_the_connection(string breach)
    {
        using RawLibp2pPeer untrusted = await SecureAsync(1);
        Task<long> reading = untrusted.DrainAsync(Ct);
        byte[] raw = breach switch
        {
            "data beyond the window" =>
            [
                .. Frame(YamuxType.Data, YamuxFlags.Syn, 1, 0),
                .. Enumerable.Repeat<byte[]>([.. Frame(YamuxType.Data, YamuxFlags.None, 1, 65_536), .. new byte[65_536]], 6)
                    .SelectMany(static b => b)
            ],
            "frame of 4 GiB" => [.. Frame(YamuxType.Data, YamuxFlags.Syn, 1, uint.MaxValue), .. new byte[1_000]],
            "wrong version" => [9, .. Frame(YamuxType.Ping, YamuxFlags.Syn, 0, 1)[1..]],
            "window overflow" =>
            [
                .. Frame(YamuxType.WindowUpdate, YamuxFlags.Syn, 1, uint.MaxValue),
                .. Frame(YamuxType.WindowUpdate, YamuxFlags.None, 1, uint.MaxValue)
            ],
            "stream id of ours" => Frame(YamuxType.Data, YamuxFlags.Syn, 2, 0),
            "ping flood" =>
                [.. Enumerable.Range(0, 1_000).SelectMany(static i => Frame(YamuxType.Ping, YamuxFlags.Syn, 0, (uint)i))],
            _ =>
            [
                .. Enumerable.Range(0, 1_000)
                    .SelectMany(static i => Frame(YamuxType.WindowUpdate, YamuxFlags.None, (uint)(1_001 + (2 * i)), 1))
            ],
        };
        int sent = 0;
        while (sent < 400 && !reading.IsCompleted && await untrusted.TrySendAsync(raw, Ct)) sent++;

        await reading.WaitAsync(TestTime.Max, Ct);
        await target.AssertUnharmedAsync($"the connection ended after {sent} times {raw.Length:N0} bytes");
    }

    [Fact]
    public async Task Peers_that_never_read_their_responses_do_not_block_other_peers()
    {
        List<RawLibp2pPeer> untrustedPeers = [];
        for (int s = 0; s < 16; s++)
        {
            RawLibp2pPeer untrusted = await SecureAsync(10 + s);
            untrustedPeers.Add(untrusted);
            for (uint i = 0; i < 60; i++)
                Assert.True(await untrusted.TryOpenAsync((2 * i) + 1, target.Protocol, [1 + 3, 0, 0, 0, 0, 0, 0, 0], Ct));
        }

        double connected = await target.AskAsConnectedAsync(), newPeerSeconds = await target.RequestAsNewPeerAsync();
        ProcessStats during = target.Figures;
        untrustedPeers.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync(
            $"While {untrustedPeers.Count} did not read: "
            + $"{connected:0.000} s (connected), {newPeerSeconds:0.000} s (new peer), {during}");
    }

    [Fact]
    public async Task Incomplete_requests_on_all_available_streams_do_not_block_other_peers()
    {
        List<RawLibp2pPeer> untrustedPeers = [];
        for (int s = 0; s < 48; s++)
        {
            RawLibp2pPeer untrusted = await SecureAsync(40 + s);
            untrustedPeers.Add(untrusted);
            for (uint i = 0; i < 64; i++) await untrusted.TryOpenAsync((2 * i) + 1, target.Protocol, [1, 0, 0], Ct);
        }

        double connected = await target.AskAsConnectedAsync(), newPeerSeconds = await target.RequestAsNewPeerAsync();
        untrustedPeers.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync(
            $"While {untrustedPeers.Count * 64:N0} requests were open: "
            + $"{connected:0.000} s (connected), {newPeerSeconds:0.000} s (new peer)");
    }

    [Fact]
    public async Task Server_still_serves_and_leaks_nothing_after_oversized_requests()
    {
        byte[] body = new byte[60_000];
        ProcessStats peak = default;
        for (int s = 0; s < Rounds.Of(8, 40); s++)
        {
            using RawLibp2pPeer untrusted = await SecureAsync(90 + s);
            Task<long> reading = untrusted.DrainAsync(Ct);
            for (uint id = 1; id < 128; id += 2)
            {
                if (!await untrusted.TryOpenAsync(id, target.Protocol, [1, 0, 0, 0, 0, 0, 0, 0], Ct)) break;
                for (int i = 0; i < 4; i++)
                {
                    await untrusted.TrySendAsync(
                        (byte[])[.. Frame(YamuxType.Data, YamuxFlags.None, id, (uint)body.Length), .. body], Ct);
                }
            }

            peak = target.Figures;
            untrusted.Dispose();
            await reading.WaitAsync(TestTime.Max, Ct);
        }

        await target.AssertUnharmedAsync($"under way: {peak}");
    }

    [Fact]
    public async Task Request_flood_from_many_peer_IDs_at_one_IP_address_does_not_block_other_peers()
    {
        List<RawLibp2pPeer> greedy = [];
        List<Task<long>> readings = [];
        for (int s = 0; s < 24; s++)
        {
            RawLibp2pPeer untrusted = await SecureAsync(150, host: 1);
            greedy.Add(untrusted);
            readings.Add(untrusted.DrainAsync(Ct));
        }

        uint id = 1;
        for (int round = 0; round < Rounds.Of(40, 400); round++, id += 2)
        {
            foreach (RawLibp2pPeer untrusted in greedy)
                await untrusted.TryOpenAsync(id, target.Protocol, [5, 0, 0, 0, 0, 0, 0, 0], Ct);
        }

        double connected = await target.AskAsConnectedAsync(), newPeerSeconds = await target.RequestAsNewPeerAsync();
        greedy.ForEach(static s => s.Dispose());
        long[] bytes = await Task.WhenAll(readings).WaitAsync(TestTime.Max, Ct);
        await target.AssertUnharmedAsync(
            $"While {greedy.Count} of one address asked {greedy.Count * (id / 2):N0} times and got {bytes.Sum():N0} bytes: "
            + $"{connected:0.000} s (connected), {newPeerSeconds:0.000} s (new peer)");
    }

    private Task<RawLibp2pPeer> SecureAsync(int subnet, int host = 7) =>
        target.LetInAsync(RawLibp2pPeer.Source(1_000 + subnet, host));

    private static byte[] Frame(YamuxType type, YamuxFlags flags, uint id, uint length)
    {
        byte[] frame = new byte[YamuxHeader.Size];
        new YamuxHeader(type, flags, id, length).Write(frame);
        return frame;
    }
}
