using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Fleet.Calls;

/// <summary>Finds the heads of an execution client that are consistent with L1.</summary>
public sealed class L2HeadFinderTests
{
    /// <summary>Number of L2 blocks per L1 origin.</summary>
    private const ulong PerOrigin = 3;

    private const ulong Window = 10;

    public static TheoryData<string> Recorded => ["restart", "l1-reorg-deep", "l1-reorg-above-finalized"];

    [Theory]
    [MemberData(nameof(Recorded))]
    public async Task Found_heads_match_those_of_op_node(string name)
    {
        string file = RepositoryRoot.Combine("tests", "Vectors", "devnet", "heads", name + ".json");
        using JsonDocument json = JsonDocument.Parse(File.ReadAllText(file));
        JsonElement root = json.RootElement;
        Dictionary<ulong, L1BlockRef> l1 = root.GetProperty("l1").EnumerateArray().ToDictionary(
            static b => b.GetProperty("number").GetUInt64(),
            static b => new L1BlockRef(IdOf(b)!.Value, HashOf(b, "parentHash"), b.GetProperty("timestamp").GetUInt64()));
        Dictionary<ulong, L2BlockRef> l2 = root.GetProperty("l2").EnumerateArray().ToDictionary(
            static b => b.GetProperty("number").GetUInt64(),
            b => new L2BlockRef(
                IdOf(b)!.Value, HashOf(b, "parentHash"), b.GetProperty("timestamp").GetUInt64(),
                IdOf(b.GetProperty("l1origin")) ?? l1[0].Id, b.GetProperty("sequenceNumber").GetUInt64()));
        ChainSpec chain = Chain(l2[0].Id, l1[0].Id, root.GetProperty("seqWindow").GetUInt64());
        NodeHeads found = Heads(await RunAsync(
            chain, n => l1.TryGetValue(n, out L1BlockRef b) ? b : null, n => l2[n], l2[root.GetProperty("latest").GetUInt64()],
            l2[root.GetProperty("safe").GetUInt64()], l2[root.GetProperty("finalized").GetUInt64()], skips: false));
        JsonElement expected = root.GetProperty("expected");
        Assert.Equal(IdOf(expected.GetProperty("local_unsafe")), found.Unsafe);
        Assert.Equal(IdOf(expected.GetProperty("local_safe")), found.Safe);
        Assert.Equal(IdOf(expected.GetProperty("finalized")), found.Finalized);
    }

    [Fact]
    public async Task Chain_consistent_with_L1_keeps_its_head()
    {
        ScriptedChains world = new(300);
        NodeHeads found = Heads(await world.FindAsync(300, 280, 3));
        Assert.Equal(300UL, found.Unsafe.Number);

        // The safe head is the last block of an origin that is more than a sequencing window below the head's origin.
        Assert.Equal(((300 / PerOrigin) - Window - 1) * PerOrigin - 1, found.Safe!.Value.Number);
    }

    [Fact]
    public async Task Blocks_with_reorged_L1_origins_are_dropped()
    {
        ScriptedChains world = new(300);
        world.ReorganiseL1(95);
        NodeHeads found = Heads(await world.FindAsync(300, 280, 3));
        Assert.Equal((95 * PerOrigin) - 1, found.Unsafe.Number);
    }

    [Fact]
    public async Task Lagging_L1_endpoint_does_not_cause_blocks_to_be_dropped()
    {
        ScriptedChains world = new(300);
        world.CutL1(90);
        Assert.Equal(300UL, Heads(await world.FindAsync(300, 280, 3)).Unsafe.Number);
    }

    [Theory]
    [InlineData(300, 0, 0, 300)]     // no safe head and far above genesis: it used execution-layer sync
    [InlineData(50, 60, 3, 50)]      // its latest block is below its safe block
    [InlineData(50, 50, 60, 50)]     // or below its finalized block
    public async Task Latest_block_of_a_client_that_used_EL_sync_becomes_its_unsafe_safe_and_finalized_head(
        ulong newest, ulong safe, ulong finalized, ulong expected)
    {
        ScriptedChains world = new(500);
        NodeHeads found = Heads(await world.FindAsync(newest, safe, finalized, window: 5));
        Assert.Equal(expected, found.Unsafe.Number);
        Assert.Equal((found.Unsafe, found.Unsafe), (found.Safe, found.Finalized));
    }

    [Theory]
    [InlineData("genesis")]
    [InlineData("l1 genesis")]
    [InlineData("finalized")]
    [InlineData("too deep")]
    [InlineData("sequence number")]
    [InlineData("first of an origin")]
    [InlineData("skipped origin")]
    [InlineData("parent of an origin")]
    [InlineData("no origin")]
    public async Task Inconsistent_chain_fails_with_ChainMismatch_and_a_message(string fault)
    {
        ScriptedChains world = new(300);
        NodeStepResult found = await (fault switch
        {
            "genesis" => world.Edit(0, static b => b with { Id = new BlockId(0, TestChain(7)) }).FindAsync(20, 0, 0),
            "l1 genesis" => world.ReorganiseL1(0).FindAsync(20, 0, 0),
            "finalized" =>
                world.FindAsync(300, 280, 275, world.Edited(275, static b => b with { Id = new BlockId(275, TestChain(7)) })),
            "too deep" => world.ReorganiseL1(30).FindAsync(300, 3, 2),
            "sequence number" => world.Edit(299, static b => b with { SequenceNumber = 7 }).FindAsync(300, 280, 3),
            "first of an origin" => world.Edit(297, static b => b with { SequenceNumber = 1 }).FindAsync(297, 280, 3),
            "skipped origin" => world.Edit(296, b => b with { L1Origin = world.L1(90) }).FindAsync(297, 280, 3),
            "parent of an origin" =>
                world.Edit(296, static b => b with { L1Origin = new BlockId(98, TestChain(7)) }).FindAsync(297, 280, 3),
            _ => world.Edit(300, static b => b with { L1Origin = null }).FindAsync(300, 280, 3),
        });
        NodeRpcResponse answer = Assert.IsType<NodeStepResult.Failed>(found).Response;
        Assert.Equal(NodeStatusCode.ChainMismatch, answer.Status);
        Assert.NotEmpty(answer.Text);
    }

    [Fact]
    public async Task Skipping_checks_jumps_directly_to_the_safe_head()
    {
        ScriptedChains world = new(30_000);
        await world.FindAsync(30_000, 3_000, 3, skips: true);
        Assert.True(world.Asked < 100, $"{world.Asked} blocks were looked at.");
        await world.FindAsync(30_000, 3_000, 3);
        Assert.True(world.Asked > 20_000, $"Only {world.Asked} blocks were looked at.");
    }

    private static Hash32 TestChain(byte seed)
    {
        byte[] bytes = new byte[Hash32.Size];
        bytes.AsSpan().Fill(seed);
        return new Hash32(bytes);
    }

    private static ChainSpec Chain(BlockId genesis, BlockId l1Genesis, ulong window)
    {
        Assert.True(ForkSchedule.TryCreate(new ulong?[ForkSchedule.Count], out ForkSchedule? forks, out _));
        return new ChainSpec(
            901, genesis, 0, l1Genesis, forks!, new BlockTime(genesis.Number, 2_000))
        { SequencingWindow = window };
    }

    private static NodeHeads Heads(NodeStepResult reply) => Assert.IsType<NodeStepResult.Found>(reply).Heads;

    private static async Task<NodeStepResult> RunAsync(
        ChainSpec chain, Func<ulong, L1BlockRef?> l1, Func<ulong, L2BlockRef> l2, L2BlockRef newest, L2BlockRef safe,
        L2BlockRef finalized, bool skips)
    {
        L2HeadFinder finder = new(
            chain, (n, _) => Task.FromResult((true, l1(n))), id => Task.FromResult<L2BlockRef?>(l2(id.Number)));
        return (await finder.FindAsync(newest, safe, finalized, skips))!;
    }

    private static BlockId? IdOf(JsonElement block) =>
        block.GetProperty("hash").ValueKind == JsonValueKind.Null
            ? null : new BlockId(block.GetProperty("number").GetUInt64(), HashOf(block, "hash"));

    private static Hash32 HashOf(JsonElement block, string name) => Hash32.Parse(block.GetProperty(name).GetString()!);

    /// <summary>A synthetic chain with three L2 blocks per L1 block.</summary>
    private sealed class ScriptedChains
    {
        private readonly Dictionary<ulong, L2BlockRef> _l2 = [];
        private readonly List<L1BlockRef> _l1 = [];

        public ScriptedChains(ulong top)
        {
            for (ulong n = 0; n <= top / PerOrigin; n++) _l1.Add(new L1BlockRef(new BlockId(n, Name(1, n)), Name(1, n - 1), n));
            for (ulong n = 0; n <= top; n++)
                _l2[n] = new L2BlockRef(
                    new BlockId(n, Name(2, n)), Name(2, n - 1), n, _l1[(int)(n / PerOrigin)].Id, n % PerOrigin);
        }

        public int Asked { get; private set; }

        public BlockId L1(ulong number) => _l1[(int)number].Id;

        public ScriptedChains ReorganiseL1(ulong first)
        {
            for (ulong n = first; n < (ulong)_l1.Count; n++)
                _l1[(int)n] = new L1BlockRef(new BlockId(n, Name(3, n)), n == first ? Name(1, n - 1) : Name(3, n - 1), n);
            return this;
        }

        public void CutL1(ulong count) => _l1.RemoveRange((int)count, _l1.Count - (int)count);

        public L2BlockRef Edited(ulong number, Func<L2BlockRef, L2BlockRef> edit) => edit(_l2[number]);

        public ScriptedChains Edit(ulong number, Func<L2BlockRef, L2BlockRef> edit)
        {
            _l2[number] = edit(_l2[number]);
            return this;
        }

        public Task<NodeStepResult> FindAsync(
            ulong newest, ulong safe, ulong finalized, L2BlockRef? final = null, ulong window = Window, bool skips = false)
        {
            Asked = 0;
            ChainSpec chain = Chain(
                new BlockId(0, Name(2, 0)), new BlockId(0, Name(1, 0)), skips || newest > 1_000 ? 8_000 : window);
            return RunAsync(
                chain, n => n < (ulong)_l1.Count ? _l1[(int)n] : null, Look, _l2[newest], _l2[safe], final ?? _l2[finalized],
                skips);
        }

        private L2BlockRef Look(ulong number)
        {
            Asked++;
            return _l2[number];
        }

        private static Hash32 Name(byte kind, ulong number)
        {
            byte[] bytes = new byte[Hash32.Size];
            bytes[0] = kind;
            BitConverter.TryWriteBytes(bytes.AsSpan(8), number);
            return new Hash32(bytes);
        }
    }
}
