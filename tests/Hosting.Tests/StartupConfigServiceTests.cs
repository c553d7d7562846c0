using System.Reflection;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Model;
using OpSync.Silo.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests;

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
