using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>All readers of a followed chain are notified of a reorg.</summary>
public sealed class ForkTests
{
    private static readonly Address Signer = new([.. Enumerable.Repeat((byte)7, Address.Size)]);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task After_a_reorg_block_streams_and_newHeads_send_the_new_branch_from_the_fork_point()
    {
        ScriptedPeer old = ScriptedPeer.Honest("old");
        await using TestGateway gateway = await OpenAsync(old);
        using SocketClient client = await SocketClient.OpenAsync(gateway);
        (StreamReader lines, string id) = await ReadAsync(gateway, client);
        using StreamReader stream = lines;

        gateway.World.Lose("old");
        old.IsReachable = false;
        await gateway.World.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));
        await GossipAsync(gateway, TestChain.Fork, 304);

        Assert.Equal(TestChain.Right.IdAt(299), await NextAsync(lines, "reorg"));
        for (ulong number = 300; number <= 304; number++)
        {
            Assert.Equal(TestChain.Fork.IdAt(number), await NextAsync(lines));
            Assert.Equal(TestChain.Fork.IdAt(number), await client.NextHeadAsync(id));
        }
    }

    /// <summary>An operator has anchored a block below the tip, and no block above it has arrived yet.</summary>
    [Fact]
    public async Task Reorg_to_a_shorter_branch_reaches_streams_and_newHeads_without_a_further_block()
    {
        await using TestGateway gateway = await OpenAsync(ScriptedPeer.Honest("old"));
        using SocketClient client = await SocketClient.OpenAsync(gateway);
        (StreamReader lines, string id) = await ReadAsync(gateway, client);
        using StreamReader stream = lines;

        await gateway.World.Store.AppendAsync(TestChain.Fork.ItemsOf(300, 301, TrustRank.Caller), Token);
        Assert.True(await gateway.World.Store.SetCanonicalAsync(
            [TestChain.Fork.IdAt(300), TestChain.Fork.IdAt(301)], TrustRank.Configured, Token));

        Assert.Equal(TestChain.Right.IdAt(299), await NextAsync(lines, "reorg"));
        for (ulong number = 300; number <= 301; number++)
        {
            Assert.Equal(TestChain.Fork.IdAt(number), await NextAsync(lines));
            Assert.Equal(TestChain.Fork.IdAt(number), await client.NextHeadAsync(id));
        }
    }

    /// <summary>Starts a service that has blocks 298 to 302 of the main branch.</summary>
    private static async Task<TestGateway> OpenAsync(ScriptedPeer peer)
    {
        TestGateway gateway = await TestGateway.OpenAsync(
            world: new WorldOptions { Following = new FollowOptions { Signer = Signer } });
        await gateway.World.AddAsync(peer);
        await GossipAsync(gateway, TestChain.Right, 298);
        await GossipAsync(gateway, TestChain.Right, 302);
        BlockId tip = TestChain.Right.IdAt(302);
        await SiloWorld.UntilAsync(async () => (await HeadsOf(gateway).GetReport()).Stored == tip, "The gap stays.");
        return gateway;
    }

    /// <summary>Reads the stored blocks and subscribes to new ones.</summary>
    private static async Task<(StreamReader Lines, string Subscription)> ReadAsync(TestGateway gateway, SocketClient client)
    {
        const string subscribe = """{"jsonrpc":"2.0","id":1,"method":"eth_subscribe","params":["newHeads"]}""";
        string id = (string)(await client.CallAsync(subscribe))["result"]!;
        const string path = "/v1/chains/samples/stream?from=298&format=header";
        StreamReader lines = new(await gateway.Client.GetStreamAsync(path, Token));
        for (ulong number = 298; number <= 302; number++) Assert.Equal(TestChain.Right.IdAt(number), await NextAsync(lines));
        return (lines, id);
    }

    private static IHeadGrain HeadsOf(TestGateway gateway) => gateway.World.Grains.GetHeads(TestChain.Id);

    /// <summary>Simulates a signed block from gossip: stores it and notifies the head grain.</summary>
    private static async Task GossipAsync(TestGateway gateway, TestChain chain, ulong number)
    {
        BlockInfo facts = chain[number];
        byte[] signature = new byte[BlockSignature.Size];
        StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, chain.WireAt(number), signature);
        AppendResult result =
            Assert.Single(await gateway.World.Store.AppendAsync([new AppendItem(block, TrustRank.Signed)], Token));
        L2BlockRef gossiped = new(facts.Id, facts.ParentHash, facts.Timestamp, null, 0);
        await HeadsOf(gateway)
            .ReportGossip(new GossipedBlocks([new GossipedBlock(gossiped, true, result.Conflict is null)], 1, "silo"));
    }

    /// <summary>Returns the block that the next record names, and skips progress records.</summary>
    private static async Task<BlockId> NextAsync(StreamReader lines, string type = "block")
    {
        JsonNode record = JsonNode.Parse((await lines.ReadLineAsync(Token))!)!;
        if ((string?)record["type"] == "progress") return await NextAsync(lines, type);
        Assert.True((string?)record["type"] == type, record.ToJsonString());
        JsonNode header = record["block"] ?? record;
        Assert.True(Hash32.TryParse((string)header["hash"]!, out Hash32 hash), header.ToJsonString());
        return new BlockId((ulong)header["number"]!, hash);
    }
}
