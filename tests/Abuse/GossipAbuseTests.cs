using System.Diagnostics;
using System.Net;
using OpSync.Abuse.Kit;
using OpSync.Libp2p.Swarms;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse;

/// <summary>Abuse of an <c>opsync up</c> process that follows its chain by gossip.</summary>
[Collection(TargetCollection.Name)]
[Full(Part.Abuse)]
public sealed class GossipAbuseTests(Target target)
{
    /// <summary>Number of peers per subnet: too few to be evicted as a group of always-active peers from one subnet.</summary>
    private const int ScriptedPeers = 8;

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task New_peer_is_accepted_when_idle_gossip_peers_hold_every_inbound_connection_slot()
    {
        using TempDirectory temp = new();
        IPEndPoint listener = new(IPAddress.Loopback, FreePort.Find());
        using Process process = Opsync.Start(
            "up", "--rollup", target.Rollup, "--data-dir", temp["data"], "--signer", "0x" + new string('1', 40), "--p2p-listen",
            $"/ip4/127.0.0.1/tcp/{listener.Port}", "--p2p-discovery", "false", "--http-listen", "127.0.0.1:0",
            "--log-level", "error");
        List<RawLibp2pPeer> all = [];
        try
        {
            if (await process.StandardOutput.ReadLineAsync(Ct).AsTask().WaitAsync(TestTime.Max, Ct) is null)
                Assert.Fail("up ended: " + await process.StandardError.ReadToEndAsync(Ct));
            int places = new SwarmOptions().InboundConnectionsMax;
            for (int i = 0; i < places; i++)
                all.Add(await JoinAsync(listener, RawLibp2pPeer.Source(i / ScriptedPeers, 1 + (i % ScriptedPeers))));
            all.Add(await JoinAsync(listener, RawLibp2pPeer.Source(places)));
        }
        finally
        {
            all.ForEach(static s => s.Dispose());
            if (!process.HasExited) process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }

    /// <summary>Retries until a peer is connected and has received the chain's topic subscriptions.</summary>
    private static async Task<RawLibp2pPeer> JoinAsync(IPEndPoint listener, IPAddress source) => (await TestTime.UntilAsync(
        async () =>
        {
            if (await RawLibp2pPeer.SecureAsync(listener, source, Ct) is not { } untrusted) return null;
            if (await untrusted.TryGossipAsync(Ct).WaitAsync(TestTime.Max, Ct)) return untrusted;
            untrusted.Dispose();
            return null;
        },
        static untrusted => untrusted is not null, _ => $"{source} was not let in."))!;
}
