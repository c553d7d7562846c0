using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Heads.ScriptedSourceHandler;

namespace OpSync.Grains.Tests.Modules.Heads.Polling;

/// <summary>The loop that polls a chain's trusted sources and L1 endpoint for the head grain.</summary>
public sealed class HeadSourcePollerTests : IDisposable
{
    private static readonly SourceEndpoint Source = new(new Uri("http://source.example"), null, []);
    private static readonly SourceEndpoint OpNode = Source with { Kind = SourceKind.OpNode };

    private readonly ScriptedSourceHandler _endpoint = new();
    private readonly JsonRpcClient _client;

    public HeadSourcePollerTests() => _client = new JsonRpcClient(PatientTime.Instance, handler: _endpoint);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _client.Dispose();
        _endpoint.Dispose();
    }

    /// <summary>Cross-chain messages can invalidate blocks that a standalone op-node reports as safe.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Source_that_is_not_a_supernode_is_logged_once_even_if_it_starts_late(bool isBeforeLagoon)
    {
        _endpoint.Known = ["/ optimism_syncStatus"];
        _endpoint.Result = Status(0, 0, 0, isKnown: false);
        IHeadGrain heads = StubProxy.Of<IHeadGrain>(static (_, _) => Task.CompletedTask);
        FakeLogger<HeadSourcePoller> log = new();
        ShiftedTime time = new();
        DateTimeOffset lagoon = DateTimeOffset.FromUnixTimeSeconds((long)Networks.OpMainnet.Forks[Fork.Lagoon]!.Value);
        time.SkipWall(lagoon.AddDays(isBeforeLagoon ? -1 : 1) - time.GetUtcNow());
        using HeadSourcePoller watch = new(
            _client, Follow(new FollowOptions { Sources = [Source] }), null!, StubProxy.Of<IGrainFactory>((_, _) => heads),
            new HeadSourcePollerOptions { SourcePeriod = TimeSpan.FromMilliseconds(1) }, time, log);

        await SaysAsync("does not know its heads yet");
        _endpoint.Result = Status(5, 4, 2);
        await SaysAsync("is responding: safe 4");
        time.SkipWall(TimeSpan.FromDays(2));
        await SaysAsync("is not an op-supernode");
        _endpoint.Result = Status(0, 0, 0, isKnown: false);
        await SaysAsync("does not know its heads yet", times: 2);
        _endpoint.Result = Status(6, 5, 2);
        await SaysAsync("is responding: safe 5");
        await watch.StopAsync(Token);
        Assert.Equal(1, CountOf("is not an op-supernode"));

        int CountOf(string words) => log.Messages().Count(l => l.Contains(words, StringComparison.Ordinal));

        Task SaysAsync(string words, int times = 1) => SiloWorld.UntilAsync(
            () =>
            {
                watch.KeepPolling(10);
                return Task.FromResult(CountOf(words) >= times);
            },
            () => string.Join('\n', log.Messages()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Reloaded_kind_and_L1_endpoint_of_a_source_take_effect(bool isKindChanged)
    {
        _endpoint.Result = new JsonObject { ["hash"] = Hash(5).ToString(), ["number"] = "0x5", ["timestamp"] = "0x5" };
        _endpoint.OfL1 = new JsonObject { ["timestamp"] = "0x1" };   // has not finalized the block, which is otherwise old enough
        TaskCompletionSource polled = new(), reloaded = new();
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, arguments) =>
        {
            polled.TrySetResult();
            if (arguments is [SourceUpdate { Unsafe: not null, Safe: null }]) reloaded.TrySetResult();
            return Task.CompletedTask;
        });
        SourceEndpoint source = new(new Uri("http://source.example"), SourceKind.Execution, []);
        FollowOptions after = new() { Sources = [source], L1 = new Uri("http://l1.example") };
        FollowOptions before =
            isKindChanged ? after with { Sources = [source with { Kind = SourceKind.OpNode }] } : after with { L1 = null };
        ServedChain chain = new(Networks.OpMainnet, null!) { Options = new() { Following = before } };
        using HeadSourcePoller poller = new(
            _client, new ChainRegistry([chain]), null!, StubProxy.Of<IGrainFactory>((_, _) => heads),
            new HeadSourcePollerOptions { SourcePeriod = TimeSpan.FromMilliseconds(10) }, PatientTime.Instance,
            new FakeLogger<HeadSourcePoller>());
        poller.KeepPolling(10);
        await polled.Task.WaitAsync(Token);
        Assert.False(reloaded.Task.IsCompleted);

        chain.Reload(chain.Spec, new() { Following = after });
        await TestTime.UntilAsync(
            () =>
            {
                poller.KeepPolling(10);
                return Task.FromResult(reloaded.Task.IsCompleted);
            },
            static isDone => isDone, static _ => "The source is still polled with its previous settings.");
        await poller.StopAsync(Token);
    }

    [Fact]
    public async Task Proof_whose_L1_block_is_not_canonical_is_logged_once()
    {
        _endpoint.Result = Status(5, 4, 2);
        _endpoint.Result["current_l1"]!["number"] = 10;
        _endpoint.ByMethod["optimism_safeHeadAtL1Block"] = new JsonObject
        {
            ["l1Block"] = new JsonObject { ["hash"] = Hash(8).ToString(), ["number"] = 8 },
            ["safeHead"] = new JsonObject { ["hash"] = Hash(2).ToString(), ["number"] = 2 },
        };
        _endpoint.OfL1 = new JsonObject { ["number"] = "0x8", ["hash"] = Hash(7).ToString() };
        FakeLogger<HeadSourcePoller> log = new();
        int pollsSince = 0;
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, _) =>
        {
            if (CountWarnings() > 0) Interlocked.Increment(ref pollsSince);
            return Task.CompletedTask;
        });
        FollowOptions following = new() { Sources = [OpNode], L1 = new Uri("http://l1.example") };
        using HeadSourcePoller poller = new(
            _client, Follow(following), null!, StubProxy.Of<IGrainFactory>((_, _) => heads),
            new HeadSourcePollerOptions { SourcePeriod = TimeSpan.FromMilliseconds(1) }, PatientTime.Instance, log);

        await SiloWorld.UntilAsync(
            () =>
            {
                poller.KeepPolling(10);
                return Task.FromResult(Volatile.Read(ref pollsSince) >= 2);
            },
            () => string.Join('\n', log.Messages()));
        await poller.StopAsync(Token);

        Assert.Equal(1, CountWarnings());

        int CountWarnings() => log.Messages().Count(static l => l.Contains("is not canonical", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Two_names_of_one_server_are_reported_with_the_same_address()
    {
        _endpoint.Result = Status(5, 4, 2);
        ConcurrentDictionary<string, string?> servers = new();
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, arguments) =>
        {
            if (arguments is [SourceUpdate update]) servers[update.Source!] = update.Server;
            return Task.CompletedTask;
        });
        string[] urls = ["http://127.0.0.1:9545/", "http://localhost:9545/?key=a", "http://localhost/"];
        FollowOptions following = new() { Sources = [.. urls.Select(static u => OpNode with { Url = new Uri(u) })] };
        using HeadSourcePoller poller = new(
            _client, Follow(following), null!, StubProxy.Of<IGrainFactory>((_, _) => heads), new HeadSourcePollerOptions(),
            PatientTime.Instance, new FakeLogger<HeadSourcePoller>());

        poller.KeepPolling(10);
        await TestTime.UntilAsync(() => Task.FromResult(servers.Count), count => count == urls.Length);
        await poller.StopAsync(Token);

        Assert.Equal(["127.0.0.1:9545/", "127.0.0.1:9545/", null], urls.Select(u => servers[u]));
    }

    [Fact]
    public async Task Source_is_polled_while_the_L1_endpoint_hangs()
    {
        (_endpoint.Result, _endpoint.IsL1Hanging) = (Status(5, 4, 2), true);
        TaskCompletionSource<string> firstCall = new();
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((method, _) =>
        {
            firstCall.TrySetResult(method.Name);
            return Task.CompletedTask;
        });
        FollowOptions following =
            new() { Sources = [Source], L1 = new Uri("http://l1.example"), SystemConfig = default(Address) };
        using HeadSourcePoller poller = new(
            _client, Follow(following), null!, StubProxy.Of<IGrainFactory>((_, _) => heads), new HeadSourcePollerOptions(),
            PatientTime.Instance, new FakeLogger<HeadSourcePoller>());
        poller.KeepPolling(10);
        Assert.Equal(nameof(IHeadGrain.ReportSourceHeads), await firstCall.Task.WaitAsync(Token));
        await poller.StopAsync(Token);
    }

    private static ChainRegistry Follow(FollowOptions following) =>
        new([new ServedChain(Networks.OpMainnet, null!) { Options = new() { Following = following } }]);
}
