using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>Error reporting and behavior of <c>opsync sync</c> when something goes wrong.</summary>
[Long]
public sealed class SyncFailureTests(SharedChains chains) : IAsyncLifetime
{
    private readonly TempDirectory _temp = new();
    private ServedChain _chain = null!;

    private string WrongAnchor => $"{_chain.Last}:0x{new string('1', 64)}";

    public async ValueTask InitializeAsync() => _chain = await chains.MainnetAsync();

    public ValueTask DisposeAsync()
    {
        _temp.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Wrong_anchor_is_reported_as_a_mismatch_with_both_hashes_and_no_peer_is_penalized()
    {
        await using Server second = await Server.StartAsync(
            [.. _chain.Names, "--data-dir", _chain.DataDir, "--key", NewKey().File]);
        await MismatchAsync([_chain.Server.Address, second.Address]);

        // With a single peer, the sync first waits for other peers to respond.
        await MismatchAsync([_chain.Server.Address]);

        // The error has no lasting effect: the correct anchor then works in the same directory.
        (await SyncAsync(["--peer", _chain.Server.Address, "--anchor", _chain.Anchor])).ExpectExit(0);
    }

    private async Task MismatchAsync(string[] peers)
    {
        JsonObject json = (await SyncAsync([.. peers.SelectMany(static p => new[] { "--peer", p }), "--anchor", WrongAnchor]))
            .ExpectExit(1).Json;

        Assert.Equal("anchorMismatch", (string?)json["result"]);
        Assert.Contains($"{_chain.Last}", (string?)json["reason"], StringComparison.Ordinal);
        Assert.Contains(new string('1', 64), (string?)json["reason"], StringComparison.Ordinal);
        Assert.Contains(_chain.LastHash, (string?)json["reason"], StringComparison.Ordinal);
        Assert.Equal(0, (long)json["stored"]!);
        Assert.All(json["peers"]!.AsArray(), static p => Assert.Equal((0L, 0L), ((long)p!["rejected"]!, (long)p["malformed"]!)));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Missing_hardfork_time_is_reported_without_peer_penalties_and_sync_succeeds_once_it_is_set()
    {
        ServedChain chain = await chains.SmallAsync();
        string rollup = _temp["rollup.json"],
            right = await File.ReadAllTextAsync(chain.Names[1], TestContext.Current.CancellationToken);
        JsonObject wrong = JsonNode.Parse(right)!.AsObject();
        Assert.True(wrong.Remove("isthmus_time"));
        await File.WriteAllTextAsync(rollup, wrong.ToJsonString(), TestContext.Current.CancellationToken);
        string[] sync =
        [
            "sync", "--rollup", rollup, "--peer", chain.Server.Address, "--first", $"{chain.Last - 9}",
            "--last", $"{chain.Last}", "--anchor", chain.Anchor, "--data-dir", _temp["small"], "--json"
        ];

        JsonObject json = await Opsync.RunUntilAsync(
            j => ((string)j["reason"]!).Contains("Is `isthmus_time` missing?", StringComparison.Ordinal), sync);
        Assert.Contains(
            $"the only peer, {chain.Server.PeerId}, sends payloads of a newer fork than rollup.json knows",
            (string)json["reason"]!, StringComparison.Ordinal);
        Assert.Equal(0, (double)json["peers"]!.AsArray().Single()!["score"]!);

        await File.WriteAllTextAsync(rollup, right, TestContext.Current.CancellationToken);
        (await Opsync.RunAsync(sync)).ExpectExit(0);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Unusable_peers_are_reported_and_the_others_complete_the_range()
    {
        using TempDirectory other = new();
        RealBlocks sepolia = RealBlocks.Load("op-sepolia", 26207960, 26207962);
        await sepolia.WriteArchiveAsync(other["sepolia.opsync"]);
        (await Opsync.RunAsync(
            "import", other["sepolia.opsync"], "--network", "op-sepolia",
            "--anchor", sepolia.Anchor, "--data-dir", other["data"]))
            .ExpectExit(0);
        await using Server otherChain = await Server.StartAsync("--network", "op-sepolia", "--data-dir", other["data"]);
        string unknownId = NewKey().PeerId, unreachableId = NewKey(KeyType.Ed25519).PeerId;
        string wrongId = _chain.Server.Address.Replace(_chain.Server.PeerId, unknownId, StringComparison.Ordinal);

        string[] useless =
        [
            "--peer", wrongId, "--peer", $"/ip4/127.0.0.1/tcp/1/p2p/{unreachableId}",
            "--peer", otherChain.Address, "--anchor", _chain.Anchor,
        ];

        // Without a usable peer, they are reported as the cause of the stall.
        await Opsync.RunUntilAsync(
            j => new[]
            {
                $"{unknownId} has a different peer id", $"{unreachableId} cannot be reached",
                $"{otherChain.PeerId} does not serve this chain", ", reconnecting"
            }
                .All(text => ((string)j["reason"]!).Contains(text, StringComparison.Ordinal)),
            ["sync", .. _chain.Names, "--first", $"{_chain.First}", .. Target, .. useless]);

        JsonObject json = (await SyncAsync(["--peer", _chain.Server.Address, .. useless])).ExpectExit(0).Json;

        Dictionary<string, JsonNode> peers = json["peers"]!.AsArray().ToDictionary(p => (string)p!["peerId"]!, p => p!);
        Assert.Equal((long)(_chain.Last - _chain.First + 1), (long)peers[_chain.Server.PeerId]["ok"]!);
        Assert.Contains("has a different peer id", (string?)peers[unknownId]["problem"], StringComparison.Ordinal);
        Assert.Contains("cannot be reached", (string?)peers[unreachableId]["problem"], StringComparison.Ordinal);
        Assert.Equal(0, (long)peers[otherChain.PeerId]["ok"]!);
        Assert.All(peers.Values, p => Assert.Equal((0L, 0L), ((long)p["rejected"]!, (long)p["malformed"]!)));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Sync_ends_incomplete_and_lists_the_missing_heights_when_no_peer_has_them()
    {
        JsonObject json = await Opsync.RunUntilAsync(
            j => (ulong)j["stored"]! > _chain.Last - _chain.First && (long)j["peers"]![0]!["notFound"]! > 0,
            [
                "sync", .. _chain.Names, "--first", $"{_chain.First - 3}",
                .. Target, "--peer", _chain.Server.Address, "--anchor", _chain.Anchor
            ]);

        Assert.Equal("incomplete", (string?)json["result"]);
        Assert.Equal(_chain.Last - _chain.First + 1, (ulong)json["stored"]!);
        Assert.Contains(_chain.First - 1, json["missing"]!.AsArray().Select(m => (ulong)m!));
        Assert.Contains($"{_chain.First - 1}", (string?)json["reason"], StringComparison.Ordinal);
        Assert.True((long)json["peers"]!.AsArray().Single()!["notFound"]! > 0);
    }

    [Fact]
    public async Task Data_directory_of_another_chain_is_rejected_and_unchanged()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        Dictionary<string, DateTime> before = Directory.GetFiles(_temp["source"]).ToDictionary(f => f, File.GetLastWriteTimeUtc);

        Opsync.Result result = await Opsync.RunAsync(
            "sync", "--network", "op-sepolia", "--peer", _chain.Server.Address, "--first", "1",
            "--last", "2", "--anchor", WrongAnchor.Replace($"{_chain.Last}", "2", StringComparison.Ordinal),
            "--data-dir", _temp["source"]);

        result.ExpectExit(1);
        Assert.Contains("11155420", result.Error, StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFiles(_temp["source"]).ToDictionary(f => f, File.GetLastWriteTimeUtc));
    }

    [Fact]
    public async Task An_import_with_a_wrong_anchor_stores_nothing()
    {
        Opsync.Result result = await Opsync.RunAsync(
            "import", chains.MainnetArchive, "--network", "op-mainnet", "--anchor", WrongAnchor, "--data-dir", _temp["new"]);

        result.ExpectExit(1);
        Assert.Contains("mismatch", result.Error, StringComparison.OrdinalIgnoreCase);
        Opsync.Result count = await Opsync.RunAsync("blocks", "count", "--data-dir", _temp["new"], "--json");
        if (count.ExitCode == 0) Assert.Equal(0, (long)count.Json["blocks"]!);
    }

    [Fact]
    public async Task Import_needs_an_anchor_unless_it_links_to_a_stored_child_block()
    {
        RealBlocks upper = RealBlocks.Load("op-mainnet", _chain.Last - 2, _chain.Last),
            lower = RealBlocks.Load("op-mainnet", _chain.First, _chain.Last - 3);
        await upper.WriteArchiveAsync(_temp["upper.opsync"]);
        await lower.WriteArchiveAsync(_temp["lower.opsync"]);
        string[] import = ["--network", "op-mainnet", "--data-dir", _temp["joined"]];

        // A trusted lower block does not verify the blocks above it.
        (await Opsync.RunAsync(["import", _temp["lower.opsync"], .. import, "--anchor", lower.Anchor])).ExpectExit(0);
        Opsync.Result refused = (await Opsync.RunAsync(["import", _temp["upper.opsync"], .. import])).ExpectExit(1);
        Assert.Contains("--anchor", refused.Error, StringComparison.Ordinal);

        import = ["--network", "op-mainnet", "--data-dir", _temp["joined from above"]];
        (await Opsync.RunAsync(["import", _temp["upper.opsync"], .. import, "--anchor", upper.Anchor])).ExpectExit(0);
        (await Opsync.RunAsync(["import", _temp["lower.opsync"], .. import])).ExpectExit(0);
        Opsync.Result verify = await Opsync.RunAsync(
            "blocks", "verify", "--data-dir", _temp["joined from above"], "--anchor", _chain.Anchor, "--json");
        Assert.Equal(6, (long)verify.ExpectExit(0).Json["verified"]!);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Range_left_open_by_a_wrong_anchor_does_not_block_the_next_range()
    {
        // No peer has this anchor's height, so the range stays open after the timeout.
        (await SyncAsync(
            ["--peer", _chain.Server.Address, "--anchor", $"{_chain.Last + 50}:0x{new string('2', 64)}", "--timeout", "1"]))
            .ExpectExit(3);

        (await SyncAsync(["--peer", _chain.Server.Address, "--anchor", _chain.Anchor])).ExpectExit(0);
    }

    [Fact]
    public async Task Corrupt_export_file_is_rejected_entirely()
    {
        byte[] bytes = await File.ReadAllBytesAsync(chains.MainnetArchive, TestContext.Current.CancellationToken);
        bytes[^1000] ^= 1;
        await File.WriteAllBytesAsync(_temp["damaged.opsync"], bytes, TestContext.Current.CancellationToken);

        Opsync.Result result = await Opsync.RunAsync(
            "import", _temp["damaged.opsync"], "--network", "op-mainnet", "--anchor", _chain.Anchor, "--data-dir", _temp["new"]);

        result.ExpectExit(1);
        Assert.Contains($"{_chain.Last}", result.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_temp["new"]));
    }

    [Fact]
    public async Task Blocks_can_be_counted_listed_shown_and_pruned()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        Assert.Equal(6, (long)(await Opsync.RunAsync("blocks", "count", "--data-dir", _temp["source"], "--json"))
            .ExpectExit(0).Json["blocks"]!);
        JsonNode island = (await Opsync.RunAsync("blocks", "islands", "--data-dir", _temp["source"], "--json"))
            .ExpectExit(0).Json["islands"]!.AsArray().Single()!;
        Assert.Equal((_chain.First, _chain.Last), ((ulong)island["first"]!, (ulong)island["last"]!));
        JsonObject shown = (await Opsync.RunAsync(
            "blocks", "show", $"{_chain.Last}", "--network", "op-mainnet",
            "--data-dir", _temp["source"], "--ssz", _temp["block.ssz"], "--json")).ExpectExit(0).Json;
        Assert.Equal(_chain.Anchor, $"{(ulong)shown["number"]!}:{(string)shown["hash"]!}");
        Assert.Equal("Configured", (string?)shown["rank"]);
        Assert.Equal(
            chains.MainnetBlocks.Ssz[^1],
            await File.ReadAllBytesAsync(_temp["block.ssz"], TestContext.Current.CancellationToken));
        (await Opsync.RunAsync("blocks", "show", "5", "--network", "op-mainnet", "--data-dir", _temp["source"])).ExpectExit(1);

        Assert.Equal(
            2,
            (long)(await Opsync.RunAsync(
                "blocks", "prune", "--below", $"{_chain.First + 2}", "--data-dir", _temp["source"], "--json"))
                .ExpectExit(0).Json["pruned"]!);
        Assert.Equal(4, (long)(await Opsync.RunAsync("blocks", "count", "--data-dir", _temp["source"], "--json"))
            .ExpectExit(0).Json["blocks"]!);
    }

    private (string File, string PeerId) NewKey(KeyType type = KeyType.Secp256k1)
    {
        using PeerIdentity identity = PeerIdentity.Create(type);
        string file = _temp[$"{identity.Id}.key"];
        IdentityFile.Save(file, identity);
        return (file, identity.Id.ToString());
    }

    private string[] Target => ["--last", $"{_chain.Last}", "--data-dir", _temp["target"], "--json"];

    private Task<Opsync.Result> SyncAsync(params string[] arguments) =>
        Opsync.RunAsync(["sync", .. _chain.Names, "--first", $"{_chain.First}", .. Target, .. arguments]);
}
