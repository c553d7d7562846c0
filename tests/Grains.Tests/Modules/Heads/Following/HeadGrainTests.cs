using System.Text;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Storing;
using OpSync.Demo.Samples;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Orleans.Core.Internal;
using Orleans.Runtime.Placement;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

/// <summary>A followed chain backfills gaps below a trusted head automatically.</summary>
public sealed class HeadGrainTests
{
    private static readonly SampleSequencer Sequencer = new(TestChain.Id);

    private static readonly WorldOptions Signed = new() { Following = new FollowOptions { Signer = Sequencer.Address } };

    private static readonly FollowOptions WithSource = Signed.Following with { Sources = [SilentSource.Endpoint] };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Gap_below_a_signed_block_is_backfilled_automatically()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Signed with { Silos = 2 });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await GossipAsync(world, TestChain.Right, 100);
        await GossipAsync(world, TestChain.Right, 400);
        await UntilStoredAsync(world, TestChain.Right.IdAt(400));
        await world.AssertHoldsAsync(100, 400, TrustRank.Signed);
        HeadsReport report = await Heads(world).GetReport();
        Assert.Equal((100UL, 0UL, HeadSource.Signature), (report.From, report.Missing, report.Unsafe?.By));
    }

    /// <summary>Varies the block time, because fork choice ignores a block that is too high for its timestamp.</summary>
    [Fact]
    public async Task Fork_choice_uses_a_reloaded_chain_spec()
    {
        ChainSpec right = TestChain.Right.Spec;
        ChainSpec slow = new(
            right.ChainId, right.Genesis, right.GenesisTime, right.L1Genesis, right.Forks, new BlockTime(0, 4_000));
        await using SiloWorld world = await SiloWorld.StartAsync(Signed with { Rules = slow });
        await GossipAsync(world, TestChain.Right, 100);
        await UntilAsync(world, static r => r.Text.Contains("is too high", StringComparison.Ordinal));

        ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
        chain.Reload(right, chain.Options);

        await GossipAsync(world, TestChain.Right, 101);
        await UntilStoredAsync(world, TestChain.Right.IdAt(101));
    }

    [Fact]
    public async Task Only_source_is_dropped_when_a_reload_removes_it()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Signed with { Following = WithSource });
        Assert.NotNull((await Heads(world).GetReport()).Source);

        ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
        chain.Reload(chain.Spec, chain.Options with { Following = Signed.Following });

        await TestTime.UntilAsync(Heads(world).GetReport, static r => r.Source is null, static _ => "The source is still used.");
    }

    [Fact]
    public async Task Signer_that_was_read_from_l1_reaches_the_grain()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Following = Signed.Following with { IsNetworkSigner = true } });
        await Heads(world).ReportSigner(new SignerUpdate($"{Sequencer.Address}"));
        Assert.Equal("L1", (await Heads(world).GetReport()).SignerFrom);
    }

    /// <summary>
    /// Uses the state that version ae2fa5ad persisted while the source and sequencer disagreed and no peer had the source's
    /// blocks: 17 overlapping open ranges. Each line has the grain, its key, the state name and its JSON.
    /// </summary>
    [Fact]
    public async Task Overlapping_ranges_of_an_older_version_end_and_the_chain_becomes_contiguous()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Signed);
        await world.AddAsync(ScriptedPeer.Honest("old"));
        await GossipAsync(world, TestChain.Right, 250);
        await GossipAsync(world, TestChain.Right, 400);
        await UntilStoredAsync(world, TestChain.Right.IdAt(400));
        world.ExpectFaults();
        await world.KillAsync();
        await world.StartSiloAsync(async _ =>
        {
            string file = RepositoryRoot.Combine("tests", "Vectors", "released", "ae2fa5ad", "open-ranges.txt");
            foreach (string line in File.ReadLines(file))
            {
                string[] parts = line.Split(' ', 4);
                StateKey key = new(parts[0], parts[1], parts[2]);
                StateRow? row = await world.State!.ReadAsync(key, Token);
                byte[] payload = StateSerializer.Encode(new StateBlob { Version = 1, Json = Encoding.UTF8.GetBytes(parts[3]) });
                Assert.True((await world.State.WriteAsync(key, row?.Version, payload, Token)).Done);
            }
        });
        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));

        await UntilStoredAsync(world, TestChain.Fork.IdAt(395));
        await SiloWorld.UntilAsync(async () => !(await world.Chain.GetReport()).OpenRangeIds.Any(), "Former ranges stay open.");
        BlockRun whole = Assert.Single(await world.Store.GetRunsAsync(new BlockRange(250, 395), TrustRank.Signed, Token));
        Assert.Equal(TestChain.Fork.HashAt(395), whole.LastHash);
    }

    /// <summary>A stopping silo waits for in-flight calls, so a 20-second long poll would delay it.</summary>
    [Fact]
    public async Task Long_poll_for_updates_ends_when_the_silo_stops()
    {
        FakeTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(Signed with { Time = time });
        Task waiting = Heads(world).Wait(long.MaxValue, TimeSpan.FromSeconds(20));
        await Heads(world).GetReport();   // the wait has begun
        world.Service<IHostApplicationLifetime>().StopApplication();
        int steps = 0;
        await SiloWorld.UntilAsync(
            () =>
            {
                if (steps++ < 40) time.Advance(TimeSpan.FromMilliseconds(250));   // 10 s in total
                return Task.FromResult(waiting.IsCompleted);
            },
            "It waits on.");
    }

    /// <summary>Only the first report shows that the source has derived block 280, which it finalizes in the second.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Evidence_of_finality_survives_a_migration_and_a_reload(bool migrates)
    {
        FollowOptions following = WithSource with { Finality = FinalityMode.Proven };
        await using SiloWorld world = await SiloWorld.StartAsync(Signed with { Following = following, Silos = migrates ? 2 : 1 });
        await ReportAsync(finalized: 260, l1Finalized: 270);
        HeadsReport before = await UntilAsync(world, static r => r.Sources is [{ Safe: not null }]);

        // After a failure, a migration does not repeat the last response.
        await Heads(world).ReportSourceHeads(new SourceUpdate(null, null, null, null, "timed out"));
        if (migrates)
        {
            await MigrateAsync(world);
        }
        else
        {
            ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
            chain.Reload(chain.Spec, chain.Options with { Following = following with { Signer = default(Address) } });
            await UntilAsync(world, r => r.Signer != before.Signer);
        }

        await ReportAsync(finalized: 280, l1Finalized: 300);
        await UntilAsync(world, static r => r.ClaimedFinalized == TestChain.Right.IdAt(280));

        Task ReportAsync(ulong finalized, ulong l1Finalized) => Heads(world).ReportSourceHeads(
            new SourceUpdate(RefOf(300), RefOf(280), RefOf(finalized), null)
            {
                HasDerivedSafe = true,
                L1Time = RefOf(l1Finalized + 20).Timestamp,
                L1DerivedTime = RefOf(l1Finalized + 20).Timestamp,
                L1FinalizedTime = RefOf(l1Finalized).Timestamp,
            });
    }

    [Fact]
    public async Task Report_has_the_local_safe_head_and_the_L1_position_of_a_source()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Signed with { Following = WithSource });
        L2BlockRef localSafe = RefOf(280);
        await Heads(world).ReportSourceHeads(new SourceUpdate(RefOf(300), RefOf(260), RefOf(200), null, LocalSafe: localSafe)
        {
            L1Time = RefOf(300).Timestamp,
            L1DerivedTime = localSafe.Timestamp,
        });

        HeadsReport report = await UntilAsync(world, static r => r.SourceProgress is [{ Height: > 0 }]);
        SourceProgress source = report.SourceProgress![0];
        Assert.Equal((280UL, localSafe.Timestamp, false), (source.Height, source.ReadBefore, source.NeedsTimeout));
    }

    private static L2BlockRef RefOf(ulong number)
    {
        BlockInfo facts = TestChain.Right[number];
        return new L2BlockRef(facts.Id, facts.ParentHash, facts.Timestamp, null, 0);
    }

    private static async Task MigrateAsync(SiloWorld world)
    {
        IManagementGrain management = world.Grains.GetGrain<IManagementGrain>(0);
        SiloAddress? before = await management.GetActivationAddress(Heads(world));
        SiloAddress other = (await management.GetHosts(onlyActive: true)).Keys.Single(s => !s.Equals(before));

        RequestContext.Set(IPlacementDirector.PlacementHintKey, other);
        await Heads(world).AsReference<IGrainManagementExtension>().MigrateOnIdle();
        RequestContext.Clear();

        await SiloWorld.UntilAsync(
            async () => other.Equals(await management.GetActivationAddress(Heads(world))), "Not migrated.");
    }

    private static IHeadGrain Heads(SiloWorld world) => world.Grains.GetHeads(TestChain.Id);

    /// <summary>Simulates a signed block from gossip: stores it and notifies the head grain.</summary>
    private static async Task GossipAsync(SiloWorld world, TestChain chain, ulong number)
    {
        BlockInfo facts = chain[number];
        StoredBlock block = new(
            number, facts.Hash, facts.ParentHash, facts.Timestamp, chain.WireAt(number), new byte[BlockSignature.Size]);
        AppendResult result = Assert.Single(await world.Store.AppendAsync([new AppendItem(block, TrustRank.Signed)], Token));
        L2BlockRef gossiped = new(facts.Id, facts.ParentHash, facts.Timestamp, null, 0);
        await Heads(world)
            .ReportGossip(new GossipedBlocks([new GossipedBlock(gossiped, true, result.Conflict is null)], 1, "silo"));
    }

    private static Task UntilStoredAsync(SiloWorld world, BlockId head) => UntilAsync(world, r => r.Stored == head);

    private static async Task<HeadsReport> UntilAsync(SiloWorld world, Func<HeadsReport, bool> isSo)
    {
        HeadsReport report = await Heads(world).GetReport();
        await SiloWorld.UntilAsync(
            async () => isSo(report = await Heads(world).GetReport()),
            () => $"{report.State}, stored {report.Stored}, unsafe {report.Unsafe?.Id}, safe {report.Safe?.Id}, "
                + $"finalized {report.Finalized?.Id}, {report.Text}");
        return report;
    }
}
