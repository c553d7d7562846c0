using System.Net;
using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>
/// Stops each background component of a service, one at a time. The process must exit with an error that names the component, and
/// the next process must bring the clients to the tip.
/// </summary>
public sealed class BackgroundServiceTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly CapturedConsole _console = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _console.Dispose();
        _temp.Dispose();
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Service_exits_when_any_background_component_stops()
    {
        ChainSpec chain = await FillAsync();
        await using ScriptedEngine engine = new(chain);
        SettingValues values = Values(engine);
        values.AddText("http.listen", $"127.0.0.1:{FreePort.Find()}", "test");
        values.AddText("dataDir", _temp.Path, "test");
        values.AddText("chains[0].dataDir", _temp["data"], "test");
        int ended = await EndEachAsync(values, Role.Up, static _ => true, () => AtTipAsync(engine));
        Assert.True(ended > 6, $"{ended} parts");   // the code has at least this many
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Silo_exits_when_its_clock_poller_stops_and_gateway_when_any_background_service_stops()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        ChainSpec chain = await FillAsync();
        string database = await server.CreateDatabaseAsync();
        await CopyAsync(chain, database);
        await using ScriptedEngine engine = new(chain);
        SettingValues values = Values(engine);
        int http = FreePort.Find();
        values.AddText("postgres", database, "test");
        values.AddText("dataDir", _temp["silo"], "test");
        values.AddText("cluster.address", "127.0.0.1", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        values.AddText("cluster.siloPort", $"{FreePort.Find()}", "test");
        values.AddText("cluster.gatewayPort", $"{FreePort.Find()}", "test");
        values.AddText("health.listen", $"127.0.0.1:{FreePort.Find()}", "test");
        values.AddText("http.listen", $"127.0.0.1:{http}", "test");

        // Components shared with 'opsync up' are covered by the previous test.
        int ended = await EndEachAsync(
            values, Role.Silo, static p => p.GetType().Name == "DatabaseClockPoller", () => AtTipAsync(engine));
        Assert.Equal(1, ended);

        await using Running silo = await Running.StartAsync(values, Role.Silo);
        using HttpClient client = new();

        // A gateway returns 503 until a silo has responded to it.
        ended = await EndEachAsync(values, Role.Gateway, static _ => true, () => TestTime.UntilAsync(
            async () => (await client.GetAsync($"http://127.0.0.1:{http}/v1/status", Token)).StatusCode,
            static status => status == HttpStatusCode.OK));
        Assert.True(ended > 1, $"{ended} parts");
    }

    private SettingValues Values(ScriptedEngine engine)
    {
        File.WriteAllText(_temp["jwt.hex"], Convert.ToHexStringLower(engine.JwtSecret));
        SettingValues values = new();
        values.AddText("chains[0].rollup", DevnetBlocks.Rollup, "test");
        values.AddText("p2p.listen", "none", "test");
        values.AddText("log.level", "error", "test");
        values.AddText("nodes[0].engine", $"{engine.Url}", "test");
        values.AddText("nodes[0].jwtSecret", _temp["jwt.hex"], "test");
        return values;
    }

    /// <summary>Starts the service once per background component and stops that component.</summary>
    /// <param name="work">A check that must pass after each start.</param>
    /// <returns>The number of components.</returns>
    private static async Task<int> EndEachAsync(
        SettingValues values, Role role, Func<BackgroundService, bool> isMeant, Func<Task> work)
    {
        for (int i = 0; ; i++)
        {
            await using Running running = await Running.StartAsync(values, role);
            await work();
            BackgroundService[] parts = [.. running.Parts.Where(isMeant)];
            if (i == parts.Length) return i;

            // Simulate an unexpected exit of the component's loop.
            FieldInfo stop = typeof(BackgroundService).GetField("_stoppingCts", BindingFlags.Instance | BindingFlags.NonPublic)!;
            await ((CancellationTokenSource)stop.GetValue(parts[i])!).CancelAsync();
            IOException end = await Assert.ThrowsAsync<IOException>(() => running.Run.WaitAsync(TestTime.Max, Token));
            Assert.StartsWith(parts[i].GetType().Name, end.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// Waits until the client reaches the tip, then drops blocks from it so that the next service must send them again.
    /// </summary>
    private static async Task AtTipAsync(ScriptedEngine engine)
    {
        await TestTime.UntilAsync(() => Task.FromResult(engine.Head), static h => h == DevnetBlocks.Last);
        engine.Model.Restart(lost: 100);
    }

    private async Task CopyAsync(ChainSpec chain, string postgres)
    {
        await using DataDirectory directory = DataDirectory.OpenReader(_temp["data"]);
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
            new PostgresOptions { ConnectionString = postgres }, cancellationToken: Token);
        await using IBlockStore store = await database.OpenBlocksAsync(ChainIdentity.Of(chain), Token);
        BlockRange all = new(1, DevnetBlocks.Last);
        foreach (StoredBlock[] some in (await directory.Blocks.ReadAsync(
            all, TrustRank.Signed, int.MaxValue, long.MaxValue, Token)).Chunk(200))
            await store.AppendAsync([.. some.Select(static b => new AppendItem(b, TrustRank.Configured))], Token);
    }

    private async Task<ChainSpec> FillAsync()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        (await Opsync.RunAsync(
            "sync", "--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["data"], "--first", "1", "--anchor",
            $"{DevnetBlocks.Ids[DevnetBlocks.Last]}", "--endpoint", endpoint.Url.ToString())).ExpectExit(0);
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token), out ChainSpec? chain, out _));
        return chain;
    }

    /// <summary>A service running in the test process.</summary>
    private sealed class Running(Task run, WebApplication app, CancellationTokenSource stop) : IAsyncDisposable
    {
        public Task Run => run;

        public IEnumerable<BackgroundService> Parts => app.Services.GetServices<IHostedService>().OfType<BackgroundService>()
            .Where(static p => p.GetType().FullName!.StartsWith("OpSync.", StringComparison.Ordinal));

        public static async Task<Running> StartAsync(SettingValues values, Role role)
        {
            ServiceConfig? config = new ServiceConfigParser(values, role).Parse();
            Assert.True(config is not null, string.Join('\n', values.FormatErrors()));
            CancellationTokenSource stop = new();
            TaskCompletionSource<WebApplication> begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

            // A process that abandons a slow shutdown releases its locks by exiting. This one does not exit, so its clock stands
            // still, and the shutdown runs to its end.
            Task run = Task.Run(() => ServerHost.RunAsync(
                config, OpSync.Cli.Server.HostConsole.Instance, stop.Token, begun.SetResult, endClock: new FakeTime()));
            if (await Task.WhenAny(run, begun.Task).WaitAsync(TestTime.Max, Token) == run) await run;
            return new Running(run, await begun.Task, stop);
        }

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await run.WaitAsync(TestTime.Max).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.Dispose();
        }
    }
}
