using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.State.Syncing;

/// <summary>States that are synced, superseded by newer ones, canceled and pruned.</summary>
[Long]
public sealed class StateSyncGrainTests
{
    private readonly TestState _state = new(seed: 8, accounts: 900, slotsMax: 12);
    private readonly ScriptedPeerStates _peers;

    public StateSyncGrainTests() => _peers = new ScriptedPeerStates(_state);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Killed_state_sync_resumes_automatically_and_fetches_only_missing_items()
    {
        await using SiloWorld world = await StartAsync();
        BlockId block = await StateBlocks.AddAsync(world.Store, 5, _state.Root);
        Assert.Null((await States(world).Post(block)).Refusal);
        long stored = 0;
        for (int life = 0; life < 3; life++)
        {
            _peers.Allow(_state.Items.Count / 4);
            await UntilAsync(world, r => r.Stored > 50);
            stored += (await ReportAsync(world)).Stored;
            world.ExpectFaults();
            await world.KillAsync();
            await world.StartSiloAsync();
        }

        _peers.Allow(int.MaxValue);
        StateReport report = await UntilAsync(world, r => r.State == StateSyncState.Complete);
        Assert.Equal((block, _state.Root), (report.Block, report.Root));
        Assert.InRange(report.Stored, 1, _state.Items.Count - stored);
        await AssertHoldsAsync(world);
    }

    [Fact]
    public async Task Newer_state_supersedes_a_running_sync_and_pruning_the_older_state_keeps_the_newer_root()
    {
        await using SiloWorld world = await StartAsync();
        Hash32 old = _state.Root;
        BlockId first = await StateBlocks.AddAsync(world.Store, 5, old);
        _state.Change(30);
        BlockId second = await StateBlocks.AddAsync(world.Store, 6, _state.Root);
        await States(world).Post(first);
        _peers.Allow(_state.Items.Count / 2);
        await UntilAsync(world, r => r.Stored > 50);

        Assert.Null((await States(world).Post(second)).Refusal);
        Assert.NotNull((await States(world).Post(first)).Refusal);
        _peers.Allow(int.MaxValue);
        await UntilAsync(world, r => r.State == StateSyncState.Complete);
        Assert.Equal(
            [(6UL, StateSyncState.Complete), (5UL, StateSyncState.Superseded)],
            (await States(world).List()).Select(r => (r.Block.Number, r.State)));

        // The older state is synced again and retained until it is pruned.
        await States(world).Post(first, "team");
        await SiloWorld.UntilAsync(
            async () => (await States(world).List()).All(r => r.State == StateSyncState.Complete), "The first is not here.");
        Assert.False(await States(world).Withdraw(first.Hash, "team"));
        await AssertHoldsAsync(world);
        Assert.True(await States(world).Prune([old]));
        ITrieStore store = await StoreAsync(world);
        await SiloWorld.UntilAsync(async () => !(await store.HasAsync([old], Token))[0], "The root is still there.");
        Assert.Equal([6UL], (await States(world).List()).Select(r => r.Block.Number));
        Assert.Equal([true], await store.HasAsync([_state.Root], Token));
    }

    [Fact]
    public async Task Canceled_state_sync_leaves_no_data()
    {
        await using SiloWorld world = await StartAsync();
        BlockId block = await StateBlocks.AddAsync(world.Store, 5, _state.Root);
        await States(world).Post(block);
        _peers.Allow(_state.Items.Count / 2);
        await UntilAsync(world, r => r.Stored > 50);

        Assert.False(await States(world).Prune([_state.Root]));
        Assert.True(await States(world).Cancel(_state.Root));
        Assert.False(await States(world).Cancel(_state.Root));
        ITrieStore store = await StoreAsync(world);
        Hash32[] keys = [.. _state.Items.Keys.Select(k => k.StoreKey)];
        await SiloWorld.UntilAsync(async () => !(await store.HasAsync(keys, Token)).Contains(true), "Something is left.");
        Assert.Empty(await store.GetWantedRootsAsync(Token));
        Assert.Equal(StateSyncState.Cancelled, (await ReportAsync(world)).State);
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task State_sync_waits_with_the_reason_while_disk_space_is_reserved_for_the_tip()
    {
        const string reason = "The disk is nearly full.";
        await using SiloWorld world = await StartAsync();
        BlockId block = await StateBlocks.AddAsync(world.Store, 5, _state.Root);
        world.Store.DiskWait = reason;
        _peers.Allow(int.MaxValue);

        await States(world).Post(block);

        StateReport waiting = await UntilAsync(world, r => r.Text == reason || r.Stored > 0);
        Assert.Equal((0L, false), (waiting.Stored, waiting.IsUnserved));
        world.Store.DiskWait = null;
        await UntilAsync(world, r => r.State == StateSyncState.Complete);
        await AssertHoldsAsync(world);
    }

    [Fact]
    public async Task State_sync_of_a_caller_fails_at_the_caller_quota_which_the_removal_of_its_data_frees()
    {
        await using SiloWorld world = await StartAsync(new WorldOptions { CallerQuota = 1 });
        BlockId block = await StateBlocks.AddAsync(world.Store, 5, _state.Root);
        _peers.Allow(int.MaxValue);

        StateCallContext.IsUnderQuota = true;
        await States(world).Post(block, "team");
        StateReport ended = await UntilAsync(world, static r => r.State != StateSyncState.Running);
        Assert.Equal(StateSyncState.Failed, ended.State);
        Assert.Contains("chains[].keep", ended.Text, StringComparison.Ordinal);
        Assert.Equal(ended.Text, (await States(world).Post(block, "team")).Refusal);

        await States(world).Prune([_state.Root]);
        await SiloWorld.UntilAsync(
            async () => (await world.Grains.GetChain(TestChain.Id).GetReport()).QuotaRefusal is null, "The quota is not freed.");

        StateCallContext.IsUnderQuota = false;
        await States(world).Post(block, "operator");
        await UntilAsync(world, static r => r.State == StateSyncState.Complete);
    }

    [Fact]
    public async Task State_request_is_rejected_without_a_stored_block_and_reports_if_no_peer_serves_state()
    {
        await using SiloWorld world = await StartAsync();
        Assert.Contains("not stored here", (await States(world).Post(TestChain.Right.IdAt(9))).Refusal);
        Assert.Contains("No safe block", (await States(world).Post(null)).Refusal);

        // The status reports that the peers serve only blocks.
        _peers.IsSpoken = false;
        await States(world).Post(await StateBlocks.AddAsync(world.Store, 5, _state.Root));
        StateReport report =
            await UntilAsync(world, r => r.Text.Contains("None of the 2 known sources serves state", StringComparison.Ordinal));
        Assert.True(report.IsUnserved);
    }

    [Fact]
    public async Task State_that_no_peer_has_fails_as_unserved_and_keeps_its_owner_until_the_owner_withdraws()
    {
        await using SiloWorld world = await StartAsync();
        BlockId block = await StateBlocks.AddAsync(world.Store, 5, _state.Root);
        _peers.Lacking = _state.Root;
        _peers.Allow(int.MaxValue);

        await States(world).Post(block, "team");

        StateReport failed = await UntilAsync(world, r => r.State == StateSyncState.Failed);
        Assert.Equal((true, "team"), (failed.IsUnserved, Assert.Single(failed.PostedBy!)));
        Assert.False(await States(world).Withdraw(block.Hash, "stranger"));
        Assert.True(await States(world).Withdraw(block.Hash, "team"));
        Assert.Empty((await ReportAsync(world)).PostedBy!);
    }

    private static IStateSyncGrain States(SiloWorld world) => world.Grains.GetStateSync(TestChain.Id);

    private static async Task<StateReport> ReportAsync(SiloWorld world) => (await States(world).List())[0];

    private static async Task<ITrieStore> StoreAsync(SiloWorld world) =>
        (await world.Service<ITrieStores>().FindAsync(TestChain.Id, Token))!;

    private static async Task<StateReport> UntilAsync(SiloWorld world, Func<StateReport, bool> condition)
    {
        StateReport report = await ReportAsync(world);
        await SiloWorld.UntilAsync(async () => condition(report = await ReportAsync(world)), () => report.ToString());
        return report;
    }

    private async Task AssertHoldsAsync(SiloWorld world)
    {
        ITrieStore store = await StoreAsync(world);
        foreach (KeyValuePair<StateItemKey, byte[]>[] part in _state.Items.Chunk(1_000))
            Assert.Equal(part.Select(i => i.Value), await store.GetAsync([.. part.Select(i => i.Key.StoreKey)], Token));
    }

    private async Task<SiloWorld> StartAsync(WorldOptions? options = null)
    {
        SiloWorld world = await SiloWorld.StartAsync(options);
        world.ScriptedPeers.States = _peers;
        await world.AddAsync(ScriptedPeer.Honest("a"), ScriptedPeer.Honest("b"));
        return world;
    }
}
