using System.Reflection;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Model;
using OpSync.Silo.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

public sealed class StartupConfigServiceTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Chain_setup_that_fails_on_an_unavailable_store_is_retried_with_the_latest_anchors()
    {
        using TempDirectory temp = new();
        SettingValues values = new();
        values.AddText("dataDir", temp.Path, "test");
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("chains[1].rollup", DevnetBlocks.Rollup, "test");
        ServiceConfig config = new ServiceConfigParser(values, Role.Up).Parse()!;
        (BlockId former, BlockId now) = (DevnetBlocks.Ids[1], DevnetBlocks.Ids[2]);
        ChainConfig late = config.Chains[1] with { Anchors = [former] };
        FakeTime time = new();
        Channel<Anchor> posted = Channel.CreateBounded<Anchor>(16);
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<ConfigApplier>()
            .AddSingleton<TimeProvider>(time).AddSingleton(new ChainRegistry([]))
            .AddSingleton((IGrainFactory)GrainsWithoutStore.Make(typeof(IGrainFactory), posted.Writer)).BuildServiceProvider();
        StartupConfigService service = ActivatorUtilities.CreateInstance<StartupConfigService>(
            services, config with { Chains = [config.Chains[0] with { Anchors = [] }, late] });
        await service.StartAsync(Token);
        Assert.Equal(former, (await posted.Reader.ReadAsync(Token)).Block);

        await Assert.ThrowsAsync<IOException>(
            () => services.GetRequiredService<ConfigApplier>().ConfigureAsync(late with { Anchors = [now] }));
        Assert.Equal(now, (await posted.Reader.ReadAsync(Token)).Block);

        time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(now, (await posted.Reader.ReadAsync(Token).AsTask().WaitAsync(TestTime.Max, Token)).Block);
        await service.StopAsync(Token);
    }

    [Fact]
    public async Task Timeout_late_in_a_slow_start_repeats_only_its_node()
    {
        using TempDirectory temp = new();
        SettingValues values = new();
        values.AddText("dataDir", temp.Path, "test");
        values.AddText("postgres", "Host=127.0.0.1", "test");
        values.AddText("cluster.address", "127.0.0.1", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        values.AddText("chains[0].rollup", DevnetBlocks.Rollup, "test");
        for (int i = 0; i < 3; i++) values.AddText($"nodes[{i}].opNode", $"http://127.0.0.1:{9_001 + i}", "test");
        ServiceConfig config = new ServiceConfigParser(values, Role.Silo).Parse()!;
        FakeTime time = new();
        List<int> ports = [];
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<ConfigApplier>()
            .AddSingleton<TimeProvider>(time).AddSingleton(new ChainRegistry([]))
            .AddSingleton((IGrainFactory)NewNodeGrains.Make(typeof(IGrainFactory), Configure)).BuildServiceProvider();

        Task starting =
            ActivatorUtilities.CreateInstance<StartupConfigService>(services, config with { Chains = [] }).StartAsync(Token);
        time.AdvanceToNext();

        await starting.WaitAsync(TestTime.Max, Token);
        Assert.Equal([9_001, 9_002, 9_003, 9_003], ports);

        void Configure(NodeSetup setup)
        {
            ports.Add(new Uri(setup.Url).Port);
            time.Advance(TimeSpan.FromSeconds(30));
            if (ports.Count == 3) throw new TimeoutException();
        }
    }

    /// <summary>Stub grains of an empty registry and of nodes without settings.</summary>
    internal class NewNodeGrains : DispatchProxy
    {
        private Action<NodeSetup> _configure = null!;

        public static object Make(Type type, Action<NodeSetup> configure)
        {
            var made = (NewNodeGrains)Create(type, typeof(NewNodeGrains));
            made._configure = configure;
            return made;
        }

        protected override object? Invoke(MethodInfo? method, object?[]? arguments)
        {
            if (method!.ReturnType.IsInterface) return Make(method.ReturnType, _configure);
            if (arguments is [NodeSetup setup]) _configure(setup);
            return method.Name switch
            {
                nameof(INodeRegistryGrain.List) => Task.FromResult<string[]>([]),
                nameof(INodeRegistryGrain.Add) => Task.FromResult(true),
                nameof(INodeGrain.GetOverrides) => Task.FromResult<NodeOverrides?>(null),
                _ => Task.FromResult<NodeReport?>(null),
            };
        }
    }

    /// <summary>Stub chain grains that record each posted anchor and then fail. There are no nodes.</summary>
    internal class GrainsWithoutStore : DispatchProxy
    {
        private ChannelWriter<Anchor> _posted = null!;

        public static object Make(Type type, ChannelWriter<Anchor> posted)
        {
            var made = (GrainsWithoutStore)Create(type, typeof(GrainsWithoutStore));
            made._posted = posted;
            return made;
        }

        protected override object? Invoke(MethodInfo? method, object?[]? arguments)
        {
            if (method!.ReturnType.IsInterface) return Make(method.ReturnType, _posted);
            if (method.ReturnType == typeof(Task<string[]>)) return Task.FromResult<string[]>([]);
            if (arguments is [Anchor anchor]) _posted.TryWrite(anchor);
            throw new IOException("The store is unavailable.");
        }
    }
}
