using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Following;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Tests.Kit;
using OpSync.Gateway.Views;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Following;

/// <summary>The followers of one gateway share their waits, their reads and the search for a fork point.</summary>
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
        await using TestGateway gateway =
            await TestGateway.OpenAsync(time: _time, grains: inner => Record(_tip.Over(inner), calls));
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

    [Theory]
    [InlineData("unsafe")]
    [InlineData("safe")]
    public async Task Reorg_of_200_blocks_costs_the_same_for_1_and_50_followers(string head)
    {
        string[] forOne = await RecordCallsAsync(head, followers: 1, ReorgAsync);

        Assert.Equal(forOne, await RecordCallsAsync(head, followers: 50, ReorgAsync));
        Assert.DoesNotContain(nameof(IBlockReaderGrain.GetByHash), forOne);
        Assert.InRange(forOne.Length, 1, 10);

        async Task ReorgAsync(FakeChainTip tip, StreamReader[] followers)
        {
            tip.Heads.Update(static r => r with { Safe = FakeChainTip.HeadAt(TestChain.Right, 299), Finalized = null });
            tip.Reorganise(300, 500);
            foreach (StreamReader follower in followers)
            {
                JsonNode reorg = await ReadRecordAsync(follower);
                Assert.Equal(("reorg", 299), ((string?)reorg["type"], (int?)reorg["number"]));
            }

            if (head == "safe") tip.Heads.Update(static r => r with { Safe = r.Unsafe });
            foreach (StreamReader follower in followers) await ExpectAsync(follower, TestChain.Fork, 300, 500);
        }
    }

    [Theory]
    [InlineData("unsafe")]
    [InlineData("safe")]
    [InlineData("finalized")]
    public async Task Batch_of_200_new_blocks_costs_the_same_for_1_and_50_followers(string head)
    {
        string[] forOne = await RecordCallsAsync(head, followers: 1, GrowAsync);

        Assert.Equal(forOne, await RecordCallsAsync(head, followers: 50, GrowAsync));

        static async Task GrowAsync(FakeChainTip tip, StreamReader[] followers)
        {
            tip.Grow(500, 699, isFinalized: true);
            foreach (StreamReader follower in followers) await ExpectAsync(follower, TestChain.Right, 500, 699);
        }
    }

    [Fact]
    public async Task Streams_that_wait_for_one_chunk_share_the_polls_of_the_chain()
    {
        List<string> calls = [];
        TaskCompletionSource<bool> ended = new();
        ChunkStatus status = new(ChunkState.Waiting, "Block 5 is being fetched.");
        IChainGrain chain = StubProxy.Of<IChainGrain>((method, _) =>
        {
            calls.Add(method.Name);
            return method.Name == nameof(IChainGrain.WaitForChunk) ? ended.Task : Task.FromResult(status);
        });
        IHeadGrain heads =
            StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(new SourceAnchorResult(TestChain.Right.IdAt(9), null)));
        IGrainFactory grains =
            StubProxy.Of<IGrainFactory>((method, _) => method.ReturnType == typeof(IChainGrain) ? chain : heads);
        ChainFollower follower = Follow(grains);
        ChainStreamQuery query = new(TestChain.Id, TestChain.Right.Spec.Genesis, From: 5, To: 9, Parent: null, HeadTag.Unsafe);
        ChunkFetcher[] streams =
            [.. Enumerable.Range(0, 50).Select(i => new ChunkFetcher(query, $"{i}", follower, grains, _time))];
        await PollAsync();
        calls.Clear();

        await PollAsync();
        Task<ChunkPoll>[] waits = [.. streams.Select(static s => s.WaitForChunkAsync())];

        Assert.Equal([nameof(IChainGrain.RequestChunks), nameof(IChainGrain.WaitForChunk)], calls);

        // The end of the chunk overrides the shared status.
        status = new ChunkStatus(ChunkState.Stored, "", new Anchor(TestChain.Right.IdAt(9), TrustRank.Caller));
        ended.SetResult(true);
        await Task.WhenAll(waits);
        await PollAsync();
        Assert.All(streams, static s => Assert.Equal(TestChain.Right.IdAt(9), s.Plan.Anchor));

        async Task PollAsync()
        {
            foreach (ChunkFetcher stream in streams) await stream.FetchAsync(wanted: 5, ceiling: 9, new StreamBounds(9, []));
        }
    }

    /// <summary>The caller's branch leaves the chain above block 1,000. The chain is stored from block 1,100 at first.</summary>
    [Fact]
    public async Task Search_far_below_the_head_does_not_read_hashes_again_after_a_gap_is_filled()
    {
        ulong lowest = 1_100;
        List<BlockId> traced = [];
        IBlockReaderGrain reader = StubProxy.Of<IBlockReaderGrain>((method, arguments) =>
            method.Name == nameof(IBlockReaderGrain.GetAncestors)
                ? Task.FromResult(Trace((BlockId)arguments[0]!, (int)arguments[1]!))
                : Task.FromResult<BlockId?>(IdOf((ulong)arguments[1]!, isDead: false)));
        ChainFollower follower = Follow(StubProxy.Of<IGrainFactory>((_, _) => reader));
        BlockId tip = IdOf(2_000, isDead: true);
        Assert.Equal(new ForkPoint.Unlinked(1_098, true), await follower.Forks.FindAsync(tip, IdOf(90_000, isDead: false)));
        traced.Clear();

        lowest = 1;
        ForkPoint fork = await TestTime.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return follower.Forks.FindAsync(tip, IdOf(90_001, isDead: false));
            },
            static found => found is not ForkPoint.Unlinked);

        Assert.Equal(new ForkPoint.Found(IdOf(1_000, isDead: false)), fork);
        Assert.Equal([IdOf(1_099, isDead: false)], traced);

        static BlockId IdOf(ulong number, bool isDead) =>
            new(number, Hash32.Parse($"0x{(isDead && number > 1_000 ? 1 : 0):x32}{number:x32}"));

        Hash32[] Trace(BlockId block, int countMax)
        {
            traced.Add(block);
            bool isDead = block != IdOf(block.Number, isDead: false);
            int count = isDead ? countMax : Math.Min(countMax, (int)(block.Number + 1 - lowest));
            return [.. Enumerable.Range(1, count).Select(depth => IdOf(block.Number - (ulong)depth, isDead).Hash)];
        }
    }

    [Fact]
    public async Task Outdated_head_does_not_return_a_reader_to_the_old_branch()
    {
        _tip.Grow(290, 310);
        _tip.Reorganise(300, 310);
        ChainFollower follower = Follow(_tip.Over(StubProxy.Of<IGrainFactory>((_, _) => null)));

        ForkPoint fork = await follower.Forks.FindAsync(TestChain.Fork.IdAt(305), TestChain.Right.IdAt(310));

        Assert.Equal(new ForkPoint.Unlinked(305, IsReorgedOut: false), fork);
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
    public async Task Head_feed_continues_while_its_poll_is_lost_in_a_dead_silo()
    {
        IHeadGrain heads = StubProxy.Over(_tip.Heads.Grain, static (method, _) =>
            method.Name == nameof(IHeadGrain.Wait) ? new TaskCompletionSource<HeadsReport>().Task : null);
        _tip.Grow(1, 10);
        await using TestGateway gateway = await TestGateway.OpenAsync(time: _time, grains: inner => StubProxy.Over(
            _tip.Over(inner), (method, _) => method.ReturnType == typeof(IHeadGrain) ? heads : null));
        HeadFeed feed = await gateway.Services.GetRequiredService<HeadFeeds>().EnterAsync(
            new GatewayChain(TestGateway.ChainName, TestChain.Right.Spec));

        _tip.Grow(11, 11);

        await TestTime.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(feed.Cursor.Block);
            },
            static published => published == TestChain.Right.IdAt(11));
        feed.Leave();
    }

    [Fact]
    public async Task Head_feed_removes_blocks_that_were_rejected_before_any_replaces_them()
    {
        _tip.Grow(290, 302);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: _tip.Over);
        HeadFeed feed = await gateway.Services.GetRequiredService<HeadFeeds>().EnterAsync(
            new GatewayChain(TestGateway.ChainName, TestChain.Right.Spec));

        _tip.Reorganise(300, 299);

        await SiloWorld.UntilAsync(() => Task.FromResult(feed.Log.Last > 0), "No event was published.");
        HeadEvent[] removed = HeadEvent.ReadReorged(Assert.Single(feed.Log.After(0, 10)));
        Assert.Equal([300UL, 301UL, 302UL], removed.Select(static h => h.Block.Number));
        feed.Leave();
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

    private ChainFollower Follow(IGrainFactory grains) =>
        new(TestChain.Id, grains, new PayloadSource(new GrainPayloadReader(grains), new Outages(_time), _time), _time);

    /// <summary>Returns the reader's calls that a change causes, for followers that have reached block 499.</summary>
    private async Task<string[]> RecordCallsAsync(string head, int followers, Func<FakeChainTip, StreamReader[], Task> change)
    {
        ConcurrentQueue<string> calls = new();
        FakeChainTip tip = new();
        tip.Grow(290, 499, isFinalized: true);
        await using TestGateway gateway =
            await TestGateway.OpenAsync(time: _time, grains: inner => Record(tip.Over(inner), calls));
        StreamReader[] streams =
            await Task.WhenAll(Enumerable.Range(0, followers).Select(_ => OpenAsync(gateway, from: 499, head)));
        calls.Clear();

        await change(tip, streams);

        foreach (StreamReader stream in streams) stream.Dispose();
        return [.. calls.Order(StringComparer.Ordinal)];
    }

    private static async Task ExpectAsync(StreamReader follower, TestChain chain, ulong first, ulong last)
    {
        for (ulong number = first; number <= last; number++)
            Assert.Equal(chain.HashAt(number).ToString(), (string?)(await ReadRecordAsync(follower))["block"]!["hash"]);
    }

    /// <summary>Records every call of the reader grain, each of which would be a statement.</summary>
    private static IGrainFactory Record(IGrainFactory grains, ConcurrentQueue<string> calls)
    {
        IBlockReaderGrain reader = StubProxy.Over(grains.GetReader(TestChain.Id), (method, _) =>
        {
            calls.Enqueue(method.Name);
            return null;
        });
        return StubProxy.Over(grains, (method, _) => method.ReturnType == typeof(IBlockReaderGrain) ? reader : null);
    }

    private static async Task<StreamReader> OpenAsync(TestGateway gateway, ulong from = 10, string head = "unsafe")
    {
        StreamReader lines = new(await gateway.Client.GetStreamAsync($"{Records}&from={from}&head={head}", Token));
        Assert.Equal(from, await NextAsync(lines));
        return lines;
    }

    private static async Task<ulong> NextAsync(StreamReader lines) => (ulong)(await ReadRecordAsync(lines))["block"]!["number"]!;

    private static async Task<JsonNode> ReadRecordAsync(StreamReader lines)
    {
        JsonNode record = JsonNode.Parse((await lines.ReadLineAsync(Token))!)!;
        return (string?)record["type"] == "progress" ? await ReadRecordAsync(lines) : record;
    }
}
