using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.ProcessKit;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>A silo backfills a long gap from a sequencer in another process.</summary>
/// <remarks>The silo runs on <see cref="PatientTime"/>, because it splits a gap only if a peer responds within 1 s.</remarks>
[Full(Part.Program)]
public sealed class LongBackfillTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Backfill_of_9000_signed_blocks_opens_a_range_for_the_lowest_8192()
    {
        using TempDirectory temp = new();
        await using Sequencer sequencer = await Sequencer.StartAsync(temp.Path, "--blocks", "9000", "--block-ms", "1000");
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _));
        Assert.True(Address.TryParse(sequencer.Signer, out Address signer));
        await using DataDirectory store = DataDirectory.OpenWriter(temp["silo"], ChainIdentity.Of(chain));
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        FollowOptions following = new() { Signer = signer, Depth = FollowOptions.All };
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton<TimeProvider>(PatientTime.Instance);
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = [new ServedChain(chain, store.Blocks) { Options = new() { Following = following } }],
            State = store.State,
            Identity = identity,
        });
        using IHost host = builder.Build();
        await host.StartAsync(Token);
        try
        {
            IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
            await grains.GetChain(chain.ChainId).AddPeer(sequencer.Address.Split('/')[^1], [sequencer.Address], configured: true);

            RangeReport? lowest = await TestTime.UntilAsync(() => FindLowestAsync(grains, chain), static r => r is not null);

            Assert.Equal(8_192UL, lowest!.Last);
        }
        finally
        {
            await host.StopAsync(CancellationToken.None);
        }
    }

    private static async Task<RangeReport?> FindLowestAsync(IGrainFactory grains, ChainSpec chain)
    {
        string[] ids = (await grains.GetChain(chain.ChainId).GetReport()).InternalRangeIds;
        RangeReport[] ranges = await Task.WhenAll(ids.Select(id => grains.GetRange(chain.ChainId, id).GetReport()));
        return ranges.FirstOrDefault(static range => range.First == 1);
    }
}
