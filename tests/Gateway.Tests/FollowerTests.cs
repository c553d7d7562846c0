using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>The followers of one gateway share the wait for a new block and its read.</summary>
public sealed class FollowerTests
{
    private const string Records = "/v1/chains/samples/stream?format=header";

    private readonly FakeTime _time = new();
    private readonly FakeChainTip _tip = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The clock stands still, so only the notification can wake the followers.</summary>
    [Fact]
    public async Task New_block_reaches_50_followers_with_one_poll_and_shared_reads()
    {
        ConcurrentQueue<string> calls = new();
        _tip.Grow(1, 10);
        await using TestGateway gateway = await TestGateway.OpenAsync(time: _time, grains: inner => Record(inner, calls));
        StreamReader[] followers = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => OpenAsync(gateway)));
        for (ulong number = 11; number <= 13; number++) await GrowAsync(number);
        calls.Clear();

        await GrowAsync(14);

        // A late follower may still look for block 14 under the earlier heads.
        Assert.InRange(calls.Count, 1, 2);
        foreach (StreamReader follower in followers) follower.Dispose();

        async Task GrowAsync(ulong number)
        {
            _tip.Grow(number, number);
            foreach (StreamReader follower in followers) Assert.Equal(number, await NextAsync(follower));
            CallerBudget budget = gateway.Services.GetRequiredService<CallerBudget>();
            await SiloWorld.UntilAsync(
                () => Task.FromResult(_tip.Heads.Waiting == 1 && budget.Used == 0), "The followers do not wait.");
        }
    }

    [Fact]
    public async Task Follower_continues_while_its_poll_is_lost_in_a_dead_silo()
    {
        TaskCompletionSource lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IHeadGrain heads = StubProxy.Over(_tip.Heads.Grain, (method, _) =>
        {
            if (method.Name != nameof(IHeadGrain.Wait)) return null;
            lost.TrySetResult();
            return new TaskCompletionSource<HeadsReport>().Task;
        });
        _tip.Grow(1, 10);
        await using TestGateway gateway = await TestGateway.OpenAsync(time: _time, grains: inner => StubProxy.Over(
            _tip.Over(inner), (method, _) => method.ReturnType == typeof(IHeadGrain) ? heads : null));
        using StreamReader follower = await OpenAsync(gateway);
        await lost.Task.WaitAsync(Token);

        _tip.Grow(11, 11);

        Task<ulong> next = NextAsync(follower);
        await TestTime.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(next.IsCompleted);
            },
            static hasArrived => hasArrived);
        Assert.Equal(11UL, await next);
    }

    [Fact]
    public async Task Heads_of_a_new_activation_replace_those_with_a_higher_sequence_number()
    {
        long sequence = 100;
        IHeadGrain heads = StubProxy.Of<IHeadGrain>(
            (_, _) => Task.FromResult(HeadsReport.Of(TestChain.Id, sequence, FollowState.Live)));
        HeadWatch watch = new(TestChain.Id, StubProxy.Of<IGrainFactory>((_, _) => heads), _time);
        HeadsReport known = await watch.RefreshAsync();

        sequence = 7;

        Assert.Equal(7, (await watch.WaitAsync(known)).Sequence);
    }

    /// <summary>Records every call of the reader grain, each of which would be a statement.</summary>
    private IGrainFactory Record(IGrainFactory inner, ConcurrentQueue<string> calls)
    {
        IGrainFactory grains = _tip.Over(inner);
        IBlockReaderGrain reader = StubProxy.Over(grains.GetReader(TestChain.Id), (method, _) =>
        {
            calls.Enqueue(method.Name);
            return null;
        });
        return StubProxy.Over(grains, (method, _) => method.ReturnType == typeof(IBlockReaderGrain) ? reader : null);
    }

    private static async Task<StreamReader> OpenAsync(TestGateway gateway)
    {
        StreamReader lines = new(await gateway.Client.GetStreamAsync($"{Records}&from=10", Token));
        Assert.Equal(10UL, await NextAsync(lines));
        return lines;
    }

    private static async Task<ulong> NextAsync(StreamReader lines)
    {
        JsonNode record = JsonNode.Parse((await lines.ReadLineAsync(Token))!)!;
        return (string?)record["type"] == "progress" ? await NextAsync(lines) : (ulong)record["block"]!["number"]!;
    }
}
