using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Serving;

/// <summary>A peer that is connected to several silos has one token bucket. Two lease holders simulate two silos.</summary>
public sealed class ServeLeasesTests : IAsyncLifetime
{
    private readonly FakeTime _time = new();
    private readonly PeerId _peer = NewPeer();
    private readonly ServeOptions _options = new() { PeerRate = 8, PeerBurst = 16 };
    private SiloWorld _world = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _world = await SiloWorld.StartAsync(new WorldOptions { Time = _time });

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public async Task Two_silos_share_one_rate_limit_per_peer()
    {
        ServeLeases a = Silo(), b = Silo();

        Assert.Equal(16, await CountAtOnceAsync(_peer, a, b));

        // Later requests are admitted with a delay of up to 8 s, on either silo.
        Assert.Equal(64, await CountLaterAsync(a, b));

        // Other peers are unaffected.
        Assert.Equal(16, await CountAtOnceAsync(NewPeer(), b, a));
    }

    [Fact]
    public async Task Silo_leases_ahead_for_a_busy_peer_up_to_one_second_of_its_rate()
    {
        ServeLeases a = Silo(), b = Silo();

        // Leases grow to 1, 2, 4 and 8 tokens. One token remains in the fourth lease, and one was never leased.
        for (int i = 0; i < 14; i++) Assert.Equal(default, await a.TakeAsync(_peer, Token));
        Assert.Equal(1, (await b.TakeUpToAsync(_peer, 16, Token)).Taken);

        // The rest of a lease expires after 1 second.
        Assert.Equal(default, await a.TakeAsync(_peer, Token));
        _time.Advance(ServeLeases.LeaseTime);
        Assert.Equal(8, (await b.TakeUpToAsync(_peer, 16, Token)).Taken);
        Assert.True((await a.TakeAsync(_peer, Token)).Wait > TimeSpan.Zero);
    }

    [Fact]
    public async Task Refunded_tokens_are_available_to_the_peers_next_request()
    {
        ServeLeases a = Silo();
        Assert.Equal((16, TimeSpan.Zero), await a.TakeUpToAsync(_peer, 20, Token));
        Assert.Equal((0, TimeSpan.FromMilliseconds(125)), await a.TakeUpToAsync(_peer, 1, Token));

        a.Refund(_peer, 3);

        Assert.Equal((3, TimeSpan.Zero), await a.TakeUpToAsync(_peer, 3, Token));
    }

    [Fact]
    public async Task Peer_request_is_admitted_after_200_ms_if_the_lease_call_gets_no_response()
    {
        ServeLeases silent = new(SilentGrains.Create(), _options, _time, NullLogger<ServeLeases>.Instance);
        Task<ServeAdmission> taken = silent.TakeAsync(_peer, Token).AsTask();
        _time.Advance(ServeLeases.CallWait - TimeSpan.FromMilliseconds(1));
        Assert.False(taken.IsCompleted);

        _time.Advance(TimeSpan.FromMilliseconds(1));

        Assert.Equal(default, await taken);
    }

    [Fact]
    public async Task Peer_request_is_admitted_if_the_lease_call_fails()
    {
        IGrainFactory grains = StubProxy.Of<IGrainFactory>(
            static (_, _) => throw new OrleansException(FailedCallFilter.PlacementExpired));
        ServeLeases leases = new(grains, _options, _time, NullLogger<ServeLeases>.Instance);

        Assert.Equal(default, await leases.TakeAsync(_peer, Token));
    }

    [Fact]
    public async Task Small_local_bucket_is_used_while_the_cluster_is_unreachable()
    {
        ServeLeases a = Silo();
        await _world.KillAsync();

        Assert.Equal(_options.PeerBurst / ServeLeases.LocalPart, await CountAtOnceAsync(_peer, a));
        Assert.Equal(4, (await a.TakeUpToAsync(NewPeer(), 20, Token)).Taken);

        await _world.StartSiloAsync();
        Assert.Equal(16, await CountAtOnceAsync(_peer, a));
    }

    private static PeerId NewPeer()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        return identity.Id;
    }

    private ServeLeases Silo() => new(_world.Silos.LastingGrains, _options, _time, NullLogger<ServeLeases>.Instance);

    /// <summary>Takes tokens from the silos in rotation until a request would have to wait.</summary>
    private static async Task<int> CountAtOnceAsync(PeerId peer, params ServeLeases[] silos)
    {
        for (int count = 0; ; count++)
        {
            if ((await silos[count % silos.Length].TakeUpToAsync(peer, 1, Token)).Taken == 0) return count;
        }
    }

    /// <summary>Counts the requests that are admitted with a delay until one is rejected.</summary>
    private async Task<int> CountLaterAsync(params ServeLeases[] silos)
    {
        for (int count = 0; ; count++)
        {
            ServeAdmission admission = await silos[count % silos.Length].TakeAsync(_peer, Token);
            if (admission.Refusal is not null) return count;
        }
    }
}
