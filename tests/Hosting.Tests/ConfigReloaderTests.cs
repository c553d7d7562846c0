using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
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
