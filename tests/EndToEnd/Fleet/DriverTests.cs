using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Independent services that share an execution client.</summary>
public sealed class DriverTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    /// <summary>Either service may be killed or stopped, and restarts as the standby.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Two_services_keep_one_client_in_sync_when_either_exits()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "1000");
        await using ScriptedEngine engine = await EngineAsync(sequencer);
        string secret = await SecretAsync(engine);
        Service[] services = [await StartAsync(0), await StartAsync(1)];
        await using StandstillWatch watch = new(engine);
        try
        {
            for (int round = 0; round < 2; round++)
            {
                int driver = await TestTime.UntilAsync(
                    async () => (await StateAsync(services[0]), await StateAsync(services[1])) switch
                    {
                        ("atTip", "standby") => 0,
                        ("standby", "atTip") => 1,
                        _ => -1,
                    },
                    static d => d >= 0, static _ => "None of them drives, or both do.");
                watch.TakeLongest();
                if (round == 0) await services[driver].KillAsync();
                else await services[driver].StopAsync();
                await UntilAsync(engine, engine.Head + 10);
                Report($"the driver was {(round == 0 ? "killed" : "stopped")}", watch);
                await services[driver].DisposeAsync();
                services[driver] = await StartAsync(driver);
            }
        }
        finally
        {
            foreach (Service service in services) await service.DisposeAsync();
        }

        Assert.Empty(engine.Model.Mistakes);

        Task<Service> StartAsync(int number) => sequencer.FollowAsync(
            Path.Combine(_directory.Path, $"service-{number}"), "--set", "chains[0].follow.depth=all",
            "--engine", engine.Url.ToString(), "--engine-jwt", secret);
    }

    /// <summary>The service reserves disk space for this case.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Client_gets_new_blocks_after_another_program_has_filled_the_disk()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "1000");
        await using ScriptedEngine engine = await EngineAsync(sequencer);
        await using SmallDisk disk = await SmallDisk.MountAsync(_directory["disk"], megabytes: 64);
        string data = Path.Combine(disk.Path, "data");
        await using Service service = await sequencer.FollowAsync(
            data, "--set", "chains[0].follow.depth=all", "--engine", engine.Url.ToString(),
            "--engine-jwt", await SecretAsync(engine));
        await UntilAsync(service, "atTip");
        await TestTime.UntilAsync(
            () => Task.FromResult(File.Exists(Path.Combine(data, "ballast"))), static isThere => isThere,
            static _ => "Nothing is kept.");

        disk.Fill();
        await UntilAsync(engine, engine.Head + 20);
        Assert.Empty(engine.Model.Mistakes);
    }

    /// <summary>A service does not send blocks that it cannot store, so the other service takes over.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Two_services_keep_one_client_in_sync_when_one_has_a_full_disk()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "1000");
        await using ScriptedEngine engine = await EngineAsync(sequencer);
        string[] client = ["--engine", engine.Url.ToString(), "--engine-jwt", await SecretAsync(engine)];
        await using SmallDisk disk = await SmallDisk.MountAsync(_directory["disk"], megabytes: 64);
        await using Service full = await sequencer.FollowAsync(
            Path.Combine(disk.Path, "data"), ["--set", "chains[0].follow.depth=all", .. client]);
        await UntilAsync(full, "atTip");
        await using Service other = await sequencer.FollowAsync(
            _directory["other"], ["--set", "chains[0].follow.depth=all", .. client]);
        await UntilAsync(other, "standby");

        await using StandstillWatch watch = new(engine);
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task filling = disk.FillAsync(end.Token);
        await UntilTroubleAsync(full, isThere: true);
        await UntilAsync(engine, engine.Head + 20);
        Report("the driver's disk was full", watch);

        await end.CancelAsync();
        await filling;
        await UntilTroubleAsync(full, isThere: false);
        await UntilAsync(engine, engine.Head + 10);
        Assert.Empty(engine.Model.Mistakes);

        static Task UntilTroubleAsync(Service service, bool isThere) => TestTime.UntilAsync(
            async () => await service.Http.GetStringAsync("/v1/status", Token),
            text => text.Contains("storeFull", StringComparison.Ordinal) == isThere, static text => text);
    }

    /// <summary>OpSync can be added to a running setup without disrupting it.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Client_with_its_own_op_node_is_not_driven_until_the_op_node_stops()
    {
        const int milliseconds = 1_000;
        await using Sequencer sequencer = await Sequencer.StartAsync(
            _directory.Path, "--blocks", "30", "--block-ms", $"{milliseconds}");
        await using SampleSource source = new(sequencer.Rollup, milliseconds);
        await using ScriptedEngine engine = await EngineAsync(sequencer);
        await using StandstillWatch watch = new(engine);
        await using OwnOpNode opNode = new(source, engine);
        await UntilAsync(engine, 30);
        await using Service service = await sequencer.FollowAsync(
            Path.Combine(_directory.Path, "service"), "--set", "chains[0].follow.depth=all", "--source", source.Url,
            "--engine", engine.Url.ToString(), "--engine-jwt", await SecretAsync(engine));
        await UntilAsync(service, "standby");
        await UntilAsync(engine, engine.Head + 20);
        Assert.Equal(("standby", 0), (await StateAsync(service), engine.Orders));

        for (int round = 0; round < 2; round++)
        {
            watch.TakeLongest();
            opNode.IsUp = false;
            await UntilAsync(service, "atTip");
            await UntilAsync(engine, engine.Head + 10);
            Report("its op-node stopped", watch);

            long backAt = TimeProvider.System.GetTimestamp();
            opNode.IsUp = true;
            await UntilAsync(service, "standby");
            TimeSpan back = TimeProvider.System.GetElapsedTime(backAt);
            Report($"its op-node was back: it had the client after {back.TotalSeconds:F1} s");
            int orders = engine.Orders;
            await UntilAsync(engine, engine.Head + 10);
            Assert.Equal(("standby", orders), (await StateAsync(service), engine.Orders));
        }

        Assert.Empty(engine.Model.Mistakes);
    }

    /// <summary>The client was reinstalled and wrote a new secret to the same file.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Client_with_a_new_JWT_secret_returns_to_the_tip_once_the_secret_file_is_updated()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "1000");
        await using ScriptedEngine engine = await EngineAsync(sequencer);
        string secret = await SecretAsync(engine);
        await using Service service = await sequencer.FollowAsync(
            Path.Combine(_directory.Path, "service"), "--set", "chains[0].follow.depth=all",
            "--set", $"nodes[0].engine={engine.Url}", "--set", $"nodes[0].jwtSecret={secret}");
        await UntilAsync(service, "atTip");
        engine.JwtSecret[0] = 7;
        await UntilAsync(service, "refusing");
        await SecretAsync(engine);
        await UntilAsync(service, "atTip");
    }

    private static void Report(string cause, StandstillWatch watch) =>
        Report($"{cause}: the client stalled for {watch.TakeLongest().TotalSeconds:F1} s at most");

    private static void Report(FormattableString text) =>
        TestContext.Current.TestOutputHelper!.WriteLine(text.ToString(CultureInfo.InvariantCulture));

    private static Task UntilAsync(Service service, string state) => TestTime.UntilAsync(
        async () => await service.Http.GetStringAsync("/v1/nodes", Token),
        text => text.Contains($"\"{state}\"", StringComparison.Ordinal), static text => text);

    private static Task UntilAsync(ScriptedEngine engine, ulong head) => TestTime.UntilAsync(
        () => Task.FromResult(engine.Head), h => h >= head, static h => $"The client stands at {h}.");

    /// <summary>The list shows a node as starting if its grain responds too late.</summary>
    private static Task<string?> StateAsync(Service service) => TestTime.UntilAsync(
        async () => (string?)(await service.GetAsync("/v1/nodes"))["items"]!.AsArray().Single()!["state"],
        static state => state != "starting");

    private static async Task<ScriptedEngine> EngineAsync(Sequencer sequencer)
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _));
        return new ScriptedEngine(chain, kind: ClientKind.Reth);
    }

    private async Task<string> SecretAsync(ScriptedEngine engine)
    {
        string file = Path.Combine(_directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(file, Convert.ToHexStringLower(engine.JwtSecret), Token);
        return file;
    }
}
