using System.Diagnostics;
using System.Net;
using OpSync.Abuse.Kit;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse;

/// <summary>Abuse of <c>opsync serve</c> by untrusted execution clients.</summary>
[Collection(TargetCollection.Name)]
[Full(Part.Abuse)]
public sealed class ExecutionAbuseTests(Target target)
{
    /// <summary>The target applies limits per subnet, so no other test uses these subnets.</summary>
    private const int FirstSubnet = 1_900;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Incomplete_handshakes_do_not_block_other_clients()
    {
        List<RawLibp2pPeer> slow = [];
        for (int i = 0; i < 96; i++)
        {
            if (await RawLibp2pPeer.ConnectAsync(target.EndPoint, Source(0, 1 + (i / 32)), Ct) is not { } untrusted) continue;
            slow.Add(untrusted);
            await untrusted.TrySendAsync(new byte[] { 1 }, Ct);   // the first byte of a handshake
        }

        foreach (RawLibp2pPeer untrusted in slow) await untrusted.TrySendAsync(new byte[] { 0xb3 }, Ct);
        double newPeerSeconds = await AskAsync(Source(1));
        slow.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync($"While {slow.Count} handshakes were open: {newPeerSeconds:0.000} s (execution client)");
    }

    [Theory]
    [InlineData("noise after the handshake")]
    [InlineData("frame of 16 MiB")]
    [InlineData("message that unpacks to 10 MiB")]
    [InlineData("message that cannot be unpacked")]
    public async Task Client_that_violates_the_protocol_is_disconnected_with_BreachOfProtocol(string kind)
    {
        for (int i = 0; i < 20; i++)
        {
            using RawDevp2pPeer untrusted = await target.JoinAsync(Source(2));
            switch (kind)
            {
                case "noise after the handshake":
                    await untrusted.Script.SendRawAsync([.. Enumerable.Range(0, 1_000).Select(static n => (byte)(n * 7))]);
                    break;
                case "frame of 16 MiB":
                    const int Size = 0xffffff;
                    byte[] frame = new byte[FrameCodec.HeadSize + FrameCodec.SealedSize(Size)];
                    untrusted.Script.Codec.Seal(frame, Size);
                    await untrusted.Script.SendRawAsync(frame[..FrameCodec.HeadSize]);
                    break;
                case "message that unpacks to 10 MiB":
                    await untrusted.SendAsync(EthMessageId.Transactions, new byte[EthProtocol.MessageSizeMax]);
                    break;
                default:
                    await untrusted.Script.SendAsync(0x12, "ffffffffff", isCompressed: false);
                    break;
            }

            Assert.Equal(DisconnectReason.BreachOfProtocol, await untrusted.Script.ReadReasonAsync());
        }

        await target.AssertUnharmedAsync($"{await AskAsync(Source(3)):0.000} s (execution client)");
    }

    [Fact]
    public async Task Inbound_devp2p_peers_from_one_IP_address_are_capped_at_InboundPerHostMax()
    {
        List<RawDevp2pPeer> joined = [];
        for (int i = 0; i < 100; i++)
        {
            if (await RawDevp2pPeer.JoinAsync(target, Source(7)) is { } untrusted) joined.Add(untrusted);
        }

        double newPeerSeconds = await AskAsync(Source(8));
        Assert.Equal(new EthNodeOptions().InboundPerHostMax, joined.Count);
        joined.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync($"Meanwhile: {newPeerSeconds:0.000} s (execution client)");
    }

    /// <summary>Each client requests 64 MB, far more than the socket buffers hold.</summary>
    [Fact]
    public async Task Clients_that_do_not_read_responses_do_not_block_other_clients()
    {
        using RawDevp2pPeer first = await target.JoinAsync(Source(10));
        Hash32[] hashes = await first.GetHashesAsync(1, Target.Blocks);
        Assert.Equal(Target.Blocks, hashes.Length);
        Hash32[] twice = [.. hashes, .. hashes];
        List<RawDevp2pPeer> greedy = [];
        for (int i = 0; i < 30; i++)
        {
            RawDevp2pPeer untrusted = await target.JoinAsync(Source(11 + (i / 10)));
            greedy.Add(untrusted);
            for (int question = 0; question < 32; question++) await untrusted.AskForBodiesAsync(twice);
        }

        long started = Stopwatch.GetTimestamp();
        using RawDevp2pPeer newPeerSeconds = await target.JoinAsync(Source(14));
        foreach (RawDevp2pPeer honest in new[] { first, newPeerSeconds })
        {
            for (int got = 0; got < hashes.Length;)   // responses are shorter under load
            {
                await honest.AskForBodiesAsync(hashes[got..]);
                List<byte[]> bodies = await honest.ReadItemsAsync(EthMessageId.BlockBodies).WaitAsync(Patience, Ct);
                Assert.NotEmpty(bodies);
                got += bodies.Count;
            }
        }

        double taken = Stopwatch.GetElapsedTime(started).TotalSeconds;
        ProcessStats during = target.Figures;
        greedy.ForEach(static s => s.Dispose());
        await target.AssertUnharmedAsync($"Two others got {Target.Blocks} bodies each within {taken:0.000} s, at {during}");
    }

    private static IPAddress Source(int subnet, int host = 1) => RawLibp2pPeer.Source(FirstSubnet + subnet, host);

    /// <summary>Fails unless a new client gets a header. Returns the elapsed seconds.</summary>
    private async Task<double> AskAsync(IPAddress source)
    {
        long started = Stopwatch.GetTimestamp();
        using RawDevp2pPeer honest = await target.JoinAsync(source);
        Assert.True(await honest.TryGetHeaderAsync(7).WaitAsync(Patience, Ct));
        return Stopwatch.GetElapsedTime(started).TotalSeconds;
    }
}
