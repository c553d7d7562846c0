using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Ranges;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>A silo that is stopped during a range sync stores the blocks that it has already requested from its peers.</summary>
public sealed class FetchDrainTests
{
    /// <summary>Twice the number of requests that two peers can have in flight.</summary>
    private const int RequestedMax = 64;

    private readonly DrainClock _drainClock = new();
    private readonly ConcurrentDictionary<ulong, bool> _requested = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stopping_silo_stores_all_requested_blocks_although_a_peer_lacks_the_highest()
    {
        using TempDirectory temp = new();
        await using DataDirectory data = DataDirectory.OpenWriter(temp.Path, ChainIdentity.Of(TestChain.Right.Spec));
        using PeerIdentity own = PeerIdentity.Create(KeyType.Ed25519);
        using PeerIdentity firstId = PeerIdentity.Create(KeyType.Ed25519), secondId = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm first = await StartPeerAsync(firstId), second = await StartPeerAsync(secondId);
        using IHost host = BuildSilo(data, own);
        await host.StartAsync(Token);
        IChainGrain chain = host.Services.GetRequiredService<IGrainFactory>().GetChain(TestChain.Id);
        await chain.AddPeer(firstId.Id.ToString(), [first.ListenAddresses[0].ToString()], configured: true);
        await chain.AddPeer(secondId.Id.ToString(), [second.ListenAddresses[0].ToString()], configured: true);
        await SiloWorld.UntilAsync(async () => (await chain.GetReport()).UsablePeerIds.Length == 2, "A peer is not connected.");
        await chain.PostRange(
            new RangePost(1, TestChain.Last, TestChain.Right.IdAt(TestChain.Last), TrustRank.Configured, null, 0));
        await TestTime.SpinUntilAsync(() => _requested.Count > 1 && _requested.ContainsKey(TestChain.Last));

        await host.StopAsync(Token).WaitAsync(TestTime.Max, Token);

        ulong lowest = _requested.Keys.Min();
        BlockRun stored = Assert.Single(
            await data.Blocks.GetRunsAsync(new BlockRange(1, TestChain.Last), TrustRank.Configured, Token));
        Assert.Equal(new BlockRange(lowest, TestChain.Last), stored.Range);
        Assert.True(_requested.Count <= RequestedMax, $"The stopping silo kept fetching, down to block {lowest}.");
    }

    private IHost BuildSilo(DataDirectory data, PeerIdentity identity)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<TimeProvider>(PatientTime.Instance);
        FastSiloStart.AddTo(builder.Services);
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = [new ServedChain(TestChain.Right.Spec, data.Blocks)],
            State = data.State,
            Identity = identity,
            Peers = new() { Rate = 5_000, Burst = 2_000, LearnsRate = false },   // or the rate limit would end the drain
        });
        builder.Services.AddSingleton(s => ActivatorUtilities.CreateInstance<FetchDrainer>(s, _drainClock));
        builder.Services.Configure<HostOptions>(static o => o.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        return builder.Build();
    }

    private async Task<Swarm> StartPeerAsync(PeerIdentity identity)
    {
        Swarm peer = new(new SwarmOptions(), identity, NullLogger.Instance, PatientTime.Instance);
        peer.Handle(PayloadByNumber.ProtocolId(TestChain.Id), RespondAsync);
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await peer.ListenAsync(listen, Token);
        return peer;
    }

    /// <summary>Responds only once the silo is draining. The first peer that is asked for the highest block lacks it.</summary>
    private async ValueTask RespondAsync(InboundStream inbound, CancellationToken cancellationToken)
    {
        byte[] request = new byte[PayloadByNumber.RequestSize];
        await inbound.Stream.ReadExactlyAsync(request, cancellationToken);
        Assert.True(PayloadByNumber.TryReadRequest(request, out ulong number));
        bool isFirstRequest = _requested.TryAdd(number, true);
        await _drainClock.DrainStarted.WaitAsync(cancellationToken);

        bool isMissing = isFirstRequest && number == TestChain.Last;
        byte[] response = isMissing ? [(byte)ResultCode.NotFound] : TestChain.Right.WireAt(number);
        await inbound.Stream.WriteAsync(response, cancellationToken);
        await inbound.Stream.CloseWriteAsync(cancellationToken);
    }

    /// <summary>Its timestamps never advance, so the drain does not time out on a slow machine.</summary>
    private sealed class DrainClock : TimeProvider
    {
        private readonly TaskCompletionSource _read = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task DrainStarted => _read.Task;

        public override long GetTimestamp()
        {
            _read.TrySetResult();
            return 0;
        }
    }
}
