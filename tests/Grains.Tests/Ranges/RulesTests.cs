using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Demo.Samples;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>Behavior while the rollup config is wrong, and after it is corrected.</summary>
public sealed class RulesTests
{
    private static readonly string[] Peers = ["a", "b"];

    [Fact]
    public async Task Missing_hardfork_causes_no_penalties_and_the_range_completes_with_the_fixed_config()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Rules = With(Fork.Holocene) });
        await world.AddAsync([.. Peers.Select(ScriptedPeer.Honest)]);
        string range = await world.PostAsync(20, 20);

        RangeReport report = await world.UntilAsync(range, r => r.StallText.Contains("all 2 peers", StringComparison.Ordinal));
        Assert.Equal(nameof(StallReason.RulesMismatch), report.StallCode);
        Assert.Equal(
            "From block 20 on, all 2 peers send payloads of a newer fork than rollup.json knows. Is `isthmus_time` missing?",
            report.StallText);
        await AssertNobodySuffersAsync(world);

        await world.KillAsync();
        world.Rules = TestChain.Right.Spec;
        await world.StartSiloAsync();

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        await world.AssertHoldsAsync(20, 20);
        await AssertNobodySuffersAsync(world);
    }

    [Fact]
    public async Task Fetched_blocks_are_verified_with_reloaded_hardfork_times()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Rules = With(Fork.Holocene) });
        await world.AddAsync([.. Peers.Select(ScriptedPeer.Honest)]);
        string range = await world.PostAsync(20, 20);
        await world.UntilAsync(range, r => r.StallCode == nameof(StallReason.RulesMismatch));

        ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
        chain.Reload(TestChain.Right.Spec, chain.Options);

        Assert.Equal(RangeState.Complete, (await world.EndAsync(await world.PostAsync(100, 400))).State);
        await AssertNobodySuffersAsync(world);
    }

    [Fact]
    public async Task Wrong_block_time_stalls_the_range_without_penalties_and_the_correct_one_is_suggested()
    {
        // Isthmus activated at block 10, which a block time of 1 s maps to block 20.
        ulong?[] times = [0, 0, 0, 0, 0, 0, 0, 0, SampleChain.GenesisTime + (10 * SampleChain.BlockSeconds)];
        Assert.True(ForkSchedule.TryCreate(times, out ForkSchedule? forks, out _));
        await using SiloWorld world =
            await SiloWorld.StartAsync(new WorldOptions { Rules = With(forks, new BlockTime(0, 1_000)) });
        await world.AddAsync([.. Peers.Select(ScriptedPeer.Honest)]);
        string range = await world.PostAsync(12, 15);

        RangeReport report = await world.UntilAsync(range, r => r.StallText.Contains("all 2 peers", StringComparison.Ordinal));
        Assert.EndsWith("Is `block_time` wrong? 2 s would fit.", report.StallText, StringComparison.Ordinal);
        await AssertNobodySuffersAsync(world);
    }

    [Fact]
    public async Task Peer_that_sends_blocks_of_another_hardfork_is_penalized_once_the_real_ones_are_stored()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        SampleChain older = new(
            new SampleChainOptions { Profile = SampleProfile.Small, Fork = Fork.Holocene, SplitAt = 1, SplitSeed = 5 });
        byte[][] wires = [older.Genesis.ToWire(), .. older.Blocks(20).Select(b => b.ToWire())];
        ScriptedPeer malicious = new("lying", (number, _) => Task.FromResult(new PeerAnswer(wires[number])));
        await world.AddAsync(malicious);
        string range = await world.PostAsync(1, 20, TrustRank.Finalized);
        RangeReport alone = await world.UntilAsync(
            range, r => r.Contradictions.Length + r.StallText.Length > 0 && world.ScriptedPeers.AskedOf("lying").Any());
        Assert.NotEqual(RangeState.Complete, alone.State);
        Assert.Equal(0, (await world.Peer("lying").GetReport()).Rejected);

        await world.AddAsync(ScriptedPeer.Honest("honest"));
        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        await SiloWorld.UntilAsync(async () => (await world.Peer("lying").GetReport()).Rejected > 0, "No penalty was recorded.");
        Assert.NotNull((await world.Peer("lying").GetReport()).RestingUntil);
        Assert.Equal(0, (await world.Peer("honest").GetReport()).Rejected);
    }

    private static async Task AssertNobodySuffersAsync(SiloWorld world)
    {
        foreach (string id in Peers)
        {
            PeerReport peer = await world.Peer(id).GetReport();
            Assert.Equal((null, null, 0L, 0L), (peer.BannedUntil, peer.RestingUntil, peer.Malformed, peer.Rejected));
            Assert.True(peer.Score >= 0);
        }
    }

    private static ChainSpec With(Fork last) => TestChain.WithLastFork(TestChain.Right.Spec, last);

    private static ChainSpec With(ForkSchedule forks, BlockTime blockTime)
    {
        ChainSpec right = TestChain.Right.Spec;
        return new ChainSpec(right.ChainId, right.Genesis, right.GenesisTime, right.L1Genesis, forks, blockTime);
    }
}
