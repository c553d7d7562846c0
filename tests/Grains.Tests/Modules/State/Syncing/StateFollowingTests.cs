using OpSync.Codec.Primitives;
using OpSync.Contracts.StateSync;
using OpSync.Modules.State.Tries;
using OpSync.SiloKit;
using OpSync.Storage.Postgres;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.State.Syncing;

/// <summary>A chain whose latest states are synced and retained automatically.</summary>
[Long]
public sealed class StateFollowingTests
{
    private const ulong Interval = StateFollower.Interval;

    private readonly TestState _state = new(seed: 9, accounts: 200, slotsMax: 6);
    private readonly ScriptedPeerStates _peers;

    public StateFollowingTests() => _peers = new ScriptedPeerStates(_state);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Advancing_chain_retains_its_latest_states_and_explicitly_requested_ones()
    {
        await using SiloWorld world = await StartAsync();
        await MoveOnAsync(world);
    }

    [Long]
    [Fact]
    public async Task Advancing_chain_in_PostgreSQL_retains_its_latest_and_requested_states()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        await using SiloWorld world = await StartAsync(new PostgresOptions
        {
            ConnectionString = await server.CreateDatabaseAsync(),

            // The server aborts an append that pauses for 5 s, and such a pause also uses up the default retry time.
            RetryTime = TimeSpan.FromMinutes(1),
        });
        await MoveOnAsync(world);
    }

    [Fact]
    public async Task Unavailable_state_is_retried_and_an_explicit_request_takes_priority()
    {
        await using SiloWorld world = await StartAsync();
        BlockId order = await StateBlocks.AddAsync(world.Store, 5, _state.Root);
        _state.Change(5);
        _peers.Lacking = _state.Root;
        _peers.Allow(int.MaxValue / 2);
        BlockId block = await MoveAsync(world, Interval);
        await SiloWorld.UntilAsync(
            async () => (await FindAsync(world, block))?.Text.Contains("No source has this state yet", StringComparison.Ordinal)
                ?? false,
            "It does not say what it waits for.");
        await world.BudgetReturnsAsync();

        Assert.Null((await States(world).Post(order)).Refusal);
        await UntilAsync(world, order, StateSyncState.Complete);
        Assert.Equal(StateSyncState.Running, (await FindAsync(world, block))?.State);
        _peers.Lacking = null;
        await UntilAsync(world, block, StateSyncState.Complete);
    }

    [Fact]
    public async Task Stalled_state_sync_moves_on_to_a_newer_state()
    {
        ShiftedTime time = new();
        await using SiloWorld world = await StartAsync(time: time);
        BlockId first = await MoveAsync(world, Interval);
        await UntilAsync(world, first, StateSyncState.Running);
        _state.Change(5);
        BlockId second = await MoveAsync(world, 2 * Interval);
        await SiloWorld.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromSeconds(1));
                return await FindAsync(world, second) is not null;
            },
            "It stays with the older one.");
        Assert.Null(await FindAsync(world, first));
        _peers.Allow(int.MaxValue / 2);
        await UntilAsync(world, second, StateSyncState.Complete);
    }

    [Fact]
    public async Task State_following_stops_when_disabled_and_resumes_when_enabled()
    {
        await using SiloWorld world = await StartAsync();
        _peers.Allow(_state.Items.Count / 2);
        BlockId block = await MoveAsync(world, Interval);
        await SiloWorld.UntilAsync(async () => (await FindAsync(world, block))?.Stored > 20, "Nothing comes.");
        await RestartAsync(new FollowOptions { IsOn = false });
        _peers.Allow(int.MaxValue / 2);
        Assert.Equal(StateSyncState.Cancelled, (await FindAsync(world, block))?.State);
        Assert.Contains("state.follow is off", (await FindAsync(world, block))?.Text);

        await RestartAsync(new FollowOptions { IsOn = false, KeepsStates = true });
        await UntilAsync(world, block, StateSyncState.Complete);
        Assert.InRange((await FindAsync(world, block))!.Stored, 1, _state.Items.Count - 20);

        async Task RestartAsync(FollowOptions following)
        {
            world.ExpectFaults();
            await world.KillAsync();
            world.Following = following;
            await world.StartSiloAsync();
        }
    }

    private static IStateSyncGrain States(SiloWorld world) => world.Grains.GetStateSync(TestChain.Id);

    private static async Task<StateReport?> FindAsync(SiloWorld world, BlockId block)
    {
        await States(world).Poke();   // rather than wait for its timer
        return Array.Find(await States(world).List(), r => r.Block == block);
    }

    private static async Task UntilAsync(SiloWorld world, BlockId block, StateSyncState state)
    {
        StateReport? report = null;
        await SiloWorld.UntilAsync(
            async () => (report = await FindAsync(world, block))?.State == state, () => report?.ToString() ?? "There is none.");
    }

    /// <summary>Advances the chain, with a restart in between, and checks which states are retained.</summary>
    private async Task MoveOnAsync(SiloWorld world)
    {
        _peers.Allow(int.MaxValue);
        Hash32 ordered = _state.Root;
        BlockId order = await StateBlocks.AddAsync(world.Store, 5, ordered);
        Assert.Null((await States(world).Post(order)).Refusal);
        await UntilAsync(world, order, StateSyncState.Complete);
        List<Hash32> roots = [];
        for (ulong i = 1; i <= StateFollower.KeptMax; i++)
        {
            _state.Change(5);
            roots.Add(_state.Root);
            BlockId block = await MoveAsync(world, i * Interval);
            if (i == 3)
            {
                world.ExpectFaults();
                await world.KillAsync();
                await world.StartSiloAsync();
            }

            await UntilAsync(world, block, StateSyncState.Complete);
        }

        ulong[] kept = [.. (await States(world).List()).Select(r => r.Block.Number)];
        Assert.Equal([8 * Interval, 7 * Interval, 6 * Interval, 5 * Interval, 5], kept);
        ITrieStore store = (await world.Service<ITrieStores>().FindAsync(TestChain.Id, Token))!;
        await SiloWorld.UntilAsync(async () => !(await store.HasAsync([roots[0]], Token))[0], "The oldest root is still there.");
        Assert.Equal([false, true, true], await store.HasAsync([roots[3], roots[4], ordered], Token));
    }

    /// <summary>Adds a block with the current state and marks it as safe.</summary>
    private async Task<BlockId> MoveAsync(SiloWorld world, ulong number)
    {
        BlockId block = await StateBlocks.AddAsync(world.Store, number, _state.Root);
        await world.Chain.MoveHead(new Anchor(block.Number, block.Hash, TrustRank.Safe));
        return block;
    }

    private async Task<SiloWorld> StartAsync(PostgresOptions? postgres = null, TimeProvider? time = null)
    {
        SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Following = new FollowOptions { IsOn = false, KeepsStates = true },
            Postgres = postgres,
            Time = time,
        });
        world.ScriptedPeers.States = _peers;
        await world.AddAsync(ScriptedPeer.Honest("a"), ScriptedPeer.Honest("b"));
        return world;
    }
}
