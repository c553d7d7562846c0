using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Silo.Tests.Serving;

/// <summary>A hardfork time is added to a chain while its silo runs.</summary>
public sealed class ForkTimeTests
{
    private const ulong Time = 4_000_000_000;

    [Fact]
    public async Task Added_hardfork_time_changes_the_payload_version_and_the_announced_fork_id()
    {
        ChainSpec spec = Chain(0, 0, 0, 0);
        IBlockStore store = StubProxy.Of<IBlockStore>(static (_, _) => throw new IOException("It holds nothing."));
        ServedChain chain = new(spec, store);
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        await using ExecutionNetwork network = new(
            new ChainRegistry([chain]), identity, TimeProvider.System, NullLogger.Instance);
        Assert.Equal((PayloadVersion.V2, 0UL), (spec.VersionAt(Time), network.Members[0].Forks.At(0, 0).Next));

        chain.Reload(Chain(0, 0, 0, 0, Time), chain.Options);

        Assert.Equal((PayloadVersion.V2, PayloadVersion.V3), (chain.Spec.VersionAt(Time - 1), chain.Spec.VersionAt(Time)));
        Assert.Equal(PayloadVersion.V2, spec.VersionAt(Time));
        Assert.Equal(Time, network.Members[0].Forks.At(0, 0).Next);
    }

    /// <summary>A new instance makes the head grain restart fork choice.</summary>
    [Fact]
    public void Reload_with_the_same_rules_keeps_the_snapshot()
    {
        ChainSpec spec = Chain(0, 0, 0, 0, Time);
        ServedChain chain = new(spec, null!);

        chain.Reload(Chain(0, 0, 0, 0, Time), chain.Options);

        Assert.Same(spec, chain.Spec);
    }

    private static ChainSpec Chain(params ReadOnlySpan<ulong?> times)
    {
        Assert.True(ForkSchedule.TryCreate(times, out ForkSchedule? forks, out _));
        return new ChainSpec(901, default, 1, default, forks, new BlockTime(0, 2_000));
    }
}
