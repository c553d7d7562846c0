using System.Reflection;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Libp2p.Identity;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

public sealed class ConfigReloaderTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stop_does_not_wait_for_a_step_whose_grain_call_hangs()
    {
        using TempDirectory temp = new();
        await WriteConfigAsync(nodes: "");
        SettingValues values = new();
        values.AddFile(temp["opsync.json"]);
        ConfigSource source = new(values, Role.Up);
        ServiceConfig config = new ServiceConfigParser(values, Role.Up).Parse()! with { Source = source };
        TaskCompletionSource called = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<ConfigApplier>()
            .AddSingleton(new ReloadableOptions<GatewaySettings>(config.Gateway!))
            .AddSingleton<TimeProvider>(new FakeTime())
            .AddSingleton((IGrainFactory)HungGrains.Make(typeof(IGrainFactory), called)).BuildServiceProvider();
        using ConfigReloader reloader = ActivatorUtilities.CreateInstance<ConfigReloader>(services, config);
        await WriteConfigAsync(nodes: """{ "name": "one", "opNode": "http://127.0.0.1:1" }""");
        source.RequestReload();
        await reloader.StartAsync(Token);
        await called.Task.WaitAsync(TestTime.Max, Token);

        await reloader.StopAsync(CancellationToken.None).WaitAsync(TestTime.Max, Token);

        Assert.True(reloader.ExecuteTask!.IsCompletedSuccessfully);

        Task WriteConfigAsync(string nodes) => File.WriteAllTextAsync(
            temp["opsync.json"],
            $$"""{ "dataDir": "data", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ], "nodes": [ {{nodes}} ] }""", Token);
    }

    [Fact]
    public async Task Cluster_member_clears_its_report_when_it_starts_and_when_it_stops()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db;Database=opsync", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        ConfigSource source = new(values, Role.Gateway);
        ServiceConfig config = new ServiceConfigParser(values, Role.Gateway).Parse()! with
        {
            Source = source,
            Missing = ["A file is missing."],
        };
        Channel<ConfigReloadStatus> reports = Channel.CreateBounded<ConfigReloadStatus>(16);
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<TimeProvider>(new FakeTime())
            .AddSingleton((IGrainFactory)RecordingMonitor.Make(typeof(IGrainFactory), reports)).BuildServiceProvider();
        using ConfigReloader reloader = ActivatorUtilities.CreateInstance<ConfigReloader>(services, config);

        await reloader.StartAsync(Token);
        await reports.Reader.WaitToReadAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
        await reloader.ReportStatusAsync(Token);
        await reloader.StopAsync(Token);

        reports.Writer.Complete();
        List<ConfigReloadStatus> all = await reports.Reader.ReadAllAsync(Token).ToListAsync(Token);
        Assert.Equal([true, false, true], all.Select(static r => r.IsHealthy));
        Assert.All(all, r => Assert.Equal(config.ProcessName, r.Process));
    }

    [Theory]
    [InlineData("p2p.keyDir", "will fail at its next start")]
    [InlineData("p2p.key", "no longer has the key in use")]
    public async Task Deleted_key_is_reported(string setting, string expected)
    {
        using TempDirectory temp = new();
        using PeerIdentity identity = IdentityFile.LoadOrCreate(temp["opsync-silo-1.key"]);
        IdentityFile.LoadOrCreate(temp["opsync-silo-0.key"]).Dispose();
        ServiceConfig config = ParseSilo(setting, setting == "p2p.key" ? temp["opsync-silo-1.key"] : temp.Path);
        FakeTime time = new();
        Channel<ConfigReloadStatus> reports = Channel.CreateBounded<ConfigReloadStatus>(256);
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<TimeProvider>(time)
            .AddSingleton(config.Silo with { Identity = identity })
            .AddSingleton((IGrainFactory)RecordingMonitor.Make(typeof(IGrainFactory), reports)).BuildServiceProvider();
        using ConfigReloader reloader = ActivatorUtilities.CreateInstance<ConfigReloader>(services, config);
        await reloader.StartAsync(Token);

        File.Delete(temp["opsync-silo-1.key"]);

        Assert.Contains(expected, await TestTime.UntilAsync(ReadAsync, static p => p is not null), StringComparison.Ordinal);
        await reloader.StopAsync(Token);

        Task<string?> ReadAsync()
        {
            time.Advance(ConfigReloader.Period);
            return Task.FromResult(reports.Reader.TryRead(out ConfigReloadStatus? report) ? report.SecretsInMemory : null);
        }
    }

    [Fact]
    public void Keys_of_the_key_directory_may_be_replaced_while_all_files_load()
    {
        using TempDirectory temp = new();
        Replace(0);
        Replace(1);
        ServiceConfig config = ParseSilo("p2p.keyDir", temp.Path);

        Replace(0);
        Replace(1);
        Assert.Null(KeyFileMonitor.CheckDirectory(config));

        File.WriteAllText(temp["opsync-silo-0.key"], "truncated");
        Assert.Contains("opsync-silo-0.key", KeyFileMonitor.CheckDirectory(config), StringComparison.Ordinal);

        void Replace(int ordinal)
        {
            File.Delete(temp[$"opsync-silo-{ordinal}.key"]);
            IdentityFile.LoadOrCreate(temp[$"opsync-silo-{ordinal}.key"]).Dispose();
        }
    }

    [Fact]
    public async Task Changed_cluster_secret_is_reported_until_it_is_restored_or_kept_as_the_previous_one()
    {
        ServiceConfig config = ParseSilo("cluster.secret", ClusterSecrets.First);
        Channel<ConfigReloadStatus> reports = Channel.CreateBounded<ConfigReloadStatus>(16);
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<TimeProvider>(new FakeTime())
            .AddSingleton((IGrainFactory)RecordingMonitor.Make(typeof(IGrainFactory), reports)).BuildServiceProvider();
        using ConfigReloader reloader = ActivatorUtilities.CreateInstance<ConfigReloader>(services, config);

        ServiceConfig changed = ParseSilo("cluster.secret", ClusterSecrets.Second);
        foreach (ServiceConfig repaired in (ServiceConfig[])[config, changed with { PreviousSecret = config.ClusterSecret }])
        {
            Assert.StartsWith("cluster.secret has changed", await ReloadAsync(changed), StringComparison.Ordinal);
            Assert.Null(await ReloadAsync(repaired));
        }

        async Task<string?> ReloadAsync(ServiceConfig wanted)
        {
            reloader.QueueSteps(wanted);
            await reloader.ReportStatusAsync(Token);
            Assert.True(reports.Reader.TryRead(out ConfigReloadStatus? report));
            return report.SecretsInMemory;
        }
    }

    private static ServiceConfig ParseSilo(string setting, string value)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db;Database=opsync", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        values.AddText("cluster.siloName", "opsync-silo-1", "test");
        values.AddText(setting, value, "test");
        ConfigSource source = new(values, Role.Silo);
        return new ServiceConfigParser(values, Role.Silo).Parse()! with { Source = source };
    }

    /// <summary>A stub health monitor that records the configuration reports.</summary>
    internal class RecordingMonitor : DispatchProxy
    {
        private ChannelWriter<ConfigReloadStatus> _reports = null!;

        public static object Make(Type type, ChannelWriter<ConfigReloadStatus> reports)
        {
            var made = (RecordingMonitor)Create(type, typeof(RecordingMonitor));
            made._reports = reports;
            return made;
        }

        protected override object? Invoke(MethodInfo? method, object?[]? arguments) => method!.ReturnType.IsInterface
            ? Make(method.ReturnType, _reports)
            : _reports.WriteAsync((ConfigReloadStatus)arguments![0]!).AsTask();
    }

    /// <summary>Stub grains whose calls never complete, as during a database outage.</summary>
    internal class HungGrains : DispatchProxy
    {
        private TaskCompletionSource _called = null!;

        public static object Make(Type type, TaskCompletionSource called)
        {
            var made = (HungGrains)Create(type, typeof(HungGrains));
            made._called = called;
            return made;
        }

        protected override object? Invoke(MethodInfo? method, object?[]? arguments)
        {
            if (method!.ReturnType.IsInterface) return Make(method.ReturnType, _called);
            _called.TrySetResult();
            Type result = method.ReturnType.GenericTypeArguments.SingleOrDefault(typeof(object));
            Type source = typeof(TaskCompletionSource<>).MakeGenericType(result);
            return source.GetProperty(nameof(TaskCompletionSource.Task))!.GetValue(Activator.CreateInstance(source));
        }
    }
}
