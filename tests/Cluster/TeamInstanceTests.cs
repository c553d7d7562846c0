using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cluster.Kit;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>A team runs its own instance behind a cluster, for which it has only a read token.</summary>
[Full(Part.Cluster)]
public sealed class TeamInstanceTests(ClusterFixture fixture) : IDisposable
{
    private const string TeamToken = "0f1e2d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0";
    private const ulong PastBlocks = 12;
    private const ulong ReorgDepth = 2;

    private readonly TempDirectory _temp = new();
    private readonly TaskCompletionSource _reorgRequested = new();
    private readonly TaskCompletionSource<ulong> _reorgedFrom = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<ulong, BlockId> _canonical = new();
    private readonly HttpClient _gateway = new()
    {
        BaseAddress = new Uri($"http://{SmallCluster.FreeAddress()}"),
        DefaultRequestHeaders = { Authorization = new("Bearer", TeamToken) },
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _gateway.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Instance_from_init_drives_its_client_through_a_reorg_and_the_loss_of_a_silo()
    {
        string database = await fixture.Postgres.CreateDatabaseAsync();
        SampleChainOptions options = new()
        {
            Profile = SampleProfile.Small,
            BlockMilliseconds = 1_000,
            GenesisTime = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - PastBlocks,
        };
        await using LiveChain chain =
            await LiveChain.StartAsync(_temp.Path, new SampleChain(options).Spec, ProduceBlocks(options), PastBlocks);
        string[] common = ["--config", await WriteClusterConfigAsync(chain), "--postgres", database];
        await using Member firstSilo = CreateSilo("silo-0", common), secondSilo = CreateSilo("silo-1", common);
        await using Member gateway = new(["gateway", .. common, "--http-listen", _gateway.BaseAddress!.Authority]);
        await firstSilo.StartAsync(tries: 3);
        await Task.WhenAll(secondSilo.StartAsync(tries: 3), gateway.StartAsync(tries: 3));
        await TestTime.UntilAsync(CountDialableSilosAsync, static count => count == 2);

        await using ScriptedEngine client = chain.CreateReplica();
        await using Service team = await Service.StartAsync("--config", await InitAsync(chain, client));
        await UntilAsync(client, static model => model.Head, chain.Head + 1);

        _reorgRequested.SetResult();
        ulong firstReplaced = await _reorgedFrom.Task.WaitAsync(TestTime.Max, Token);
        await UntilAsync(client, static model => model.Head, firstReplaced + ReorgDepth);

        // The first silo has the chain's grains. Only the cluster can tell the team's instance that a later block is safe.
        await firstSilo.KillAsync();
        await UntilAsync(client, static model => model.Safe, chain.Head + 1);
    }

    /// <summary>Runs <c>init</c> as the team would, checks its result, and returns the configuration file.</summary>
    private async Task<string> InitAsync(LiveChain chain, ScriptedEngine client)
    {
        string config = Path.Combine(Directory.CreateDirectory(_temp["team"]).FullName, "opsync.json");
        string url = $"{_gateway.BaseAddress}rpc/{chain.Spec.ChainId}/{TeamToken}";
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(client.JwtSecret), Token);

        Opsync.Result result = await Opsync.RunAsync(
            "init", url, $"{client.Url}", "--jwt-secret", _temp["jwt.hex"], "--signer", chain.OpNode.Signer, "--config", config);

        Assert.DoesNotContain(TeamToken, result.ExpectExit(0).Output + result.Error, StringComparison.Ordinal);
        JsonNode written = JsonNode.Parse(await File.ReadAllTextAsync(config, Token))!;
        JsonNode entry = written["chains"]![0]!;
        Assert.Equal((url, url), ((string?)entry["source"], (string?)Assert.Single(entry["endpoints"]!.AsArray())));
        Assert.Equal(2, entry["peers"]?.AsArray().Count);
        Assert.Equal("proven", (string?)entry["follow"]?["finality"]);
        Assert.Equal($"{client.Url}", (string?)Assert.Single(written["nodes"]!.AsArray())!["engine"]);
        return config;
    }

    /// <summary>Waits until one of the client's heads is a canonical block of at least this height.</summary>
    private Task UntilAsync(ScriptedEngine client, Func<ClientModel, BlockId?> select, ulong height) =>
        TestTime.UntilAsync(
            () =>
            {
                BlockId? block = null;
                client.Do(model => block = select(model));
                return Task.FromResult(block);
            },
            block => block is { } id && id.Number >= height && _canonical.GetValueOrDefault(id.Number) == id);

    /// <summary>Yields the sequencer's blocks. On request, it goes back and continues on another branch.</summary>
    private IEnumerable<SampleBlock> ProduceBlocks(SampleChainOptions options)
    {
        ulong last = 0;
        foreach (SampleBlock block in new SampleChain(options).Blocks(long.MaxValue))
        {
            if (_reorgRequested.Task.IsCompleted) break;
            last = block.Facts.Number;
            _canonical[last] = block.Facts.Id;
            yield return block;
        }

        ulong first = last + 1 - ReorgDepth;
        SampleChain branch = new(options with { SplitAt = first, SplitSeed = 2 });
        foreach (SampleBlock block in branch.Blocks(long.MaxValue).SkipWhile(b => b.Facts.Number < first))
        {
            _canonical[block.Facts.Number] = block.Facts.Id;
            _reorgedFrom.TrySetResult(first);
            yield return block;
        }
    }

    private async Task<string> WriteClusterConfigAsync(LiveChain chain)
    {
        var entry = new
        {
            rollup = chain.Rollup,
            signer = chain.OpNode.Signer,
            source = chain.SourceUrl,
            peers = new[] { chain.OpNode.Address },
            endpoints = new[] { chain.Rpc.Url },
            follow = new { depth = "all" },
        };
        var token = new { name = "team", tokenFile = _temp["team.token"], scopes = (string[])["read"] };
        var config = new { chains = new[] { entry }, http = new { tokens = new[] { token } } };
        await File.WriteAllTextAsync(token.tokenFile, TeamToken, Token);
        await File.WriteAllTextAsync(_temp["cluster.json"], JsonSerializer.Serialize(config), Token);
        return _temp["cluster.json"];
    }

    private Member CreateSilo(string name, string[] common) => new(
    [
        "silo", .. common, "--data-dir", _temp[name], "--cluster-silo-name", name, "--cluster-address", "127.0.0.1",
        "--cluster-silo-port", $"{FreePort.Find()}", "--cluster-gateway-port", $"{FreePort.Find()}",
        "--health-listen", SmallCluster.FreeAddress(), "--p2p-listen", $"/ip4/127.0.0.1/tcp/{FreePort.Find()}",
    ]);

    private async Task<int> CountDialableSilosAsync()
    {
        using HttpResponseMessage response = await _gateway.GetAsync("/v1/silos", Token);
        JsonNode? page = JsonNode.Parse(await response.Content.ReadAsStringAsync(Token));
        return page?["items"]?.AsArray().Count(static silo => silo!["addresses"]!.AsArray().Count > 0) ?? 0;
    }
}
