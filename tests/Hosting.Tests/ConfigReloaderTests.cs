using System.Reflection;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Monitoring;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests;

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
