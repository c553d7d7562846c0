using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Automatic and manual pruning of a chain's store.</summary>
public sealed class PrunerGrainTests
{
    private const ulong Last = 6_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Oldest_blocks_beyond_the_retention_policy_are_pruned()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Keep = new RetentionPolicy(RetentionUnit.Blocks, 5_500) });
        await FillAsync(world.Store);
        Assert.Equal("5500", (await Keeper(world).Reconcile()).Keep);
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Blocks == 5_500, () => "Too many blocks are kept.");
        Assert.Equal(new BlockRange(501, Last), Assert.Single(await IslandsAsync(world.Store)).Range);
    }

    [Fact]
    public async Task Retention_keeps_the_blocks_of_the_finality_proof_but_a_manual_prune_does_not()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Keep = new RetentionPolicy(RetentionUnit.Blocks, 5_000),
            Services = static services => services.AddSingleton<IOutgoingGrainCallFilter>(new ProofFilter(301)),
        });
        await FillAsync(world.Store);
        await SiloWorld.UntilAsync(
            async () => await Keeper(world).Reconcile() is { Pruning: null, Blocks: <= 5_700 }, () => "Nothing was pruned.");

        Assert.Equal(new BlockRange(301, Last), Assert.Single(await IslandsAsync(world.Store)).Range);
        Assert.Equal(new PrunePostResult(100, null), await Keeper(world).Prune(401, force: false));
    }

    /// <summary>Old and new blocks often differ in size, so the block count is a poor estimate.</summary>
    [Fact]
    public async Task Size_based_retention_keeps_the_configured_number_of_bytes()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Keep = new RetentionPolicy(RetentionUnit.Bytes, 1_000_000) });
        await FillAsync(world.Store, static n => n <= 500 ? 10_000 : 180);
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Bytes <= 1_000_000, () => "Too many blocks are kept.");
        Assert.Equal(1_000_000, (await Keeper(world).Reconcile()).Bytes);
    }

    [Fact]
    public async Task Unreadable_receipts_do_not_prevent_pruning()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Keep = new RetentionPolicy(RetentionUnit.Bytes, 1_000_000) });
        world.Store.Receipts = StubProxy.Of<IReceiptStore>(static (_, _) => throw new IOException("They are damaged."));
        await FillAsync(world.Store, static n => n <= 500 ? 10_000 : 180);
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Bytes <= 1_000_000, () => "Too many blocks are kept.");
    }

    /// <summary>Simulates a size that does not shrink when blocks are deleted, such as that of a database table.</summary>
    [Fact]
    public async Task Size_based_pruning_stops_after_3_passes_without_progress_until_the_policy_changes()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Keep = new RetentionPolicy(RetentionUnit.Bytes, 1_000_000) });
        world.Store.FindCut = async () => (await IslandsAsync(world.Store))[0].Range.First + 100;
        await FillAsync(world.Store, static _ => 1_000);
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()) is { Pruning: null, Blocks: 5_700 },
            () => "It did not delete three times.");
        for (int look = 0; look < 20; look++) Assert.Equal(5_700, (await Keeper(world).Reconcile()).Blocks);

        // A new retention policy is not affected by the stop.
        Change(world, new RetentionPolicy(RetentionUnit.Blocks, 5_500));
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Blocks == 5_500, () => "The new rule does not count.");
    }

    /// <summary>An operator saves a wrong size and corrects it immediately.</summary>
    [Fact]
    public async Task Only_the_new_retention_policy_prunes_if_the_old_one_is_replaced_during_its_evaluation()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await FillAsync(world.Store, static _ => 1_000);
        world.Store.FindCut = () =>
        {
            Change(world, new RetentionPolicy(RetentionUnit.Blocks, 5_900));
            return Task.FromResult(900ul);
        };
        Change(world, new RetentionPolicy(RetentionUnit.Bytes, 1_000_000));
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Blocks < 6_000, () => "The new rule does not count.");
        Assert.Equal(5_900, (await Keeper(world).Reconcile()).Blocks);
    }

    [Fact]
    public async Task Reloaded_policy_that_deletes_many_blocks_waits_ten_minutes()
    {
        FakeTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = time });
        await FillAsync(world.Store, last: 7_000);

        Change(world, new RetentionPolicy(RetentionUnit.Blocks, 30));
        await UntilPendingAsync("'keep' is set to 30, so blocks 1 to 1999 will be deleted in 10 min.");
        time.Advance(TimeSpan.FromMinutes(9));
        await UntilPendingAsync("'keep' is set to 30, so blocks 1 to 1999 will be deleted in 1 min.");
        Assert.Equal(7_000, (await Keeper(world).Reconcile()).Blocks);
        time.Advance(TimeSpan.FromMinutes(1));

        await SiloWorld.UntilAsync(
            async () => await Keeper(world).Reconcile() is { Blocks: 5_001, PendingPruning: null }, "Nothing was pruned.");

        Task UntilPendingAsync(string text) =>
            SiloWorld.UntilAsync(async () => (await Keeper(world).Reconcile()).PendingPruning == text, $"Not reported: {text}");
    }

    [Fact]
    public async Task First_policy_of_an_empty_store_deletes_many_blocks_immediately()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Keep = new RetentionPolicy(RetentionUnit.Blocks, 30) });
        await Keeper(world).Reconcile();
        await FillAsync(world.Store, last: 7_000);

        await SiloWorld.UntilAsync(async () => (await Keeper(world).Reconcile()).Blocks == 5_001, "Nothing was pruned.");
    }

    [Fact]
    public async Task Pruning_blocks_that_an_open_range_needs_requires_force()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions());
        await FillAsync(world.Store);
        await world.PostAsync(300, 400, TrustRank.Finalized);   // another branch, and no peers, so the range stays open

        PrunePostResult refused = await Keeper(world).Prune(350, force: false);
        Assert.Contains("open range 300 to 400", refused.NeededBy, StringComparison.Ordinal);
        Assert.Equal(new PrunePostResult(299, null), await Keeper(world).Prune(300, force: false));
        await SiloWorld.UntilAsync(async () => (await Keeper(world).Reconcile()).Pruning is null, () => "Nothing is deleted.");
        Assert.Equal(new PrunePostResult(50, null), await Keeper(world).Prune(350, force: true));
        await SiloWorld.UntilAsync(async () => (await Keeper(world).Reconcile()).Pruning is null, () => "Nothing is deleted.");
        Assert.Equal(new BlockRange(350, Last), Assert.Single(await IslandsAsync(world.Store)).Range);
        Assert.Equal(new PrunePostResult(0, null), await Keeper(world).Prune(350, force: false));
    }

    /// <summary>A full disk stalls the service, but a node whose next blocks are pruned cannot catch up.</summary>
    [Fact]
    public async Task Blocks_that_a_node_needs_are_kept_on_a_full_disk_and_the_problem_names_the_node()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Keep = new RetentionPolicy(RetentionUnit.Blocks, 5_500) });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = world.Grains.GetNode("replica");
        await world.Grains.GetNodeRegistry().Add("replica");
        await node.Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = engine.Url.ToString(),
            JwtSecret = engine.JwtSecret,
        });
        await SiloWorld.UntilAsync(async () => (await node.GetReport())?.Head is not null, "The node reports no head.");
        await FillAsync(world.Store);
        world.Store.Full = "No room.";
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Problem!.Contains(
                "node replica, which is at block 0", StringComparison.Ordinal),
            "The cause of the full disk was not reported.");
        Assert.Equal(6_000, (await Keeper(world).Reconcile()).Blocks);

        await world.Grains.GetNodeRegistry().Remove("replica");
        await SiloWorld.UntilAsync(
            async () => (await Keeper(world).Reconcile()).Blocks == 5_500, () => "Too many blocks are kept.");
        Assert.Equal("No room.", (await Keeper(world).Reconcile()).Problem);
    }

    [Fact]
    public async Task Full_store_reports_its_problem_until_space_is_free()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions());
        world.Store.Full = "No room, free some.";
        Assert.Equal("No room, free some.", (await Keeper(world).Reconcile()).Problem);
        world.Store.Full = null;
        Assert.Null((await Keeper(world).Reconcile()).Problem);
    }

    private static void Change(SiloWorld world, RetentionPolicy keep)
    {
        ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
        chain.Reload(chain.Spec, chain.Options with { Retention = keep });
    }

    private static IPrunerGrain Keeper(SiloWorld world) => world.Grains.GetPruner(TestChain.Id);

    private static async Task<IReadOnlyList<BlockRun>> IslandsAsync(IBlockStore store) =>
        await store.GetRunsAsync(new BlockRange(0, long.MaxValue), TrustRank.None, Token);

    private static async Task FillAsync(IBlockStore store, Func<ulong, int>? length = null, ulong last = Last)
    {
        const ulong group = 500;
        for (ulong first = 1; first < last; first += group)
        {
            AppendItem[] items = new AppendItem[group];
            for (ulong i = 0; i < group; i++)
            {
                ulong number = first + i;
                byte[] wire = new byte[length?.Invoke(number) ?? 10];
                items[i] = new AppendItem(
                    new StoredBlock(number, HashOf(number), HashOf(number - 1), number, wire), TrustRank.Safe);
            }

            await store.AppendAsync(items, Token);
        }
    }

    private static Hash32 HashOf(ulong number)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        BitConverter.TryWriteBytes(bytes, number + 1);
        return new Hash32(bytes);
    }

    private sealed class ProofFilter(ulong from) : IOutgoingGrainCallFilter
    {
        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            await context.Invoke();
            if (context.InterfaceMethod.ReturnType == typeof(Task<HeadsReport>) && context.Result is HeadsReport heads)
                context.Result = heads with { ProofFrom = from };
        }
    }
}
