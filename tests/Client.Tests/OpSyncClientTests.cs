using OpSync.TestKit;
using Xunit;
using static OpSync.Client.Tests.Records;
using static OpSync.Client.Tests.ScriptedGateway;

namespace OpSync.Client.Tests;

/// <summary>The client against a scripted gateway. An event is written as its height and branch, such as "5a".</summary>
public sealed class OpSyncClientTests
{
    private const int LineBytesMax = 4 << 20;
    private const string PastQuery = "from=5&to=2024-01-01T00:00:00Z";

    private static readonly StreamOptions PastPeriod = new() { From = 5, To = new DateOnly(2024, 1, 1) };
    private static readonly string UnknownParent = Refusal(409, "unknown-parent", retry: false);

    private readonly SkippingTime _time = new();
    private readonly List<string> _events = [];
    private readonly List<StreamStatus> _statuses = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> InvalidAfterBlock5 =>
    [
        Block(7),
        Block(5),
        Block(6, 'b'),
        Reorg(6),
        Reorg(5, 'b'),
        Reorg(4, 'b'),
        Heads(safe: 6),
        Heads(safe: 5, finalized: 6),
        Heads(safe: 5, branch: 'b'),
        End(5),
        End(7),
        "{",
        "[]",
        """{"type":"block","block":{"number":6}}""",
        Block(6).Replace("\"0x6\"", "\"6\""),
        Block(6).Replace(Hash(6), "0x&to=1"),
    ];

    [Fact]
    public async Task Request_has_the_options_the_token_and_the_path_of_a_proxy()
    {
        await using ScriptedGateway gateway = new(Ok(Header(5), End(5)));
        using OpSyncClient client = new(new Uri(gateway.Url, "opsync"), "secret") { Time = _time };
        StreamOptions options = new()
        {
            From = 5,
            To = 5,
            Parent = Hash(4, 'A'),
            Head = ChainHead.Safe,
            HeadersOnly = true,
        };

        BlockEvent block = Assert.IsType<BlockEvent>(Assert.Single(await client.StreamAsync("a/b", options).ToListAsync(Token)));

        Assert.Equal((5UL, Hash(5), Hash(4)), (block.Number, block.Hash, block.ParentHash));
        Assert.Equal(5, block.Json.GetProperty("number").GetInt32());
        string[] request = Assert.Single(gateway.Requests);
        Assert.Equal(
            $"GET /opsync/v1/chains/a%2Fb/stream?from=5&to=5&parent={Hash(4)}&head=safe&format=header HTTP/1.1", request[0]);
        Assert.Contains("Authorization: Bearer secret", request);
    }

    [Fact]
    public async Task Blocks_and_reorgs_arrive_in_order_and_other_lines_are_skipped()
    {
        await using ScriptedGateway gateway = new(Ok(
            Progress(5, 6, "peers"), Block(5), "", """{"type":"later"}""", Reorg(3), Block(4, 'b', 'a'), Block(5, 'b'),
            Block(6, 'b'), End(6, 'b')));

        await ReadAsync(gateway, new() { From = 5, To = 6 });

        Assert.Equal(["5a", "reorg 3a", "4b", "5b", "6b"], _events);
        Assert.Equal([new StreamStatus(5, 6, "peers", null) { Head = ChainHead.Unsafe }], _statuses);
    }

    [Fact]
    public async Task Interrupted_stream_resumes_after_its_last_whole_block()
    {
        await using ScriptedGateway gateway = new(
            Ok(Block(5)) + Block(6)[..40], "", Response(502, "text/html", "<html>"), Refusal(503, "busy", retry: true),
            Ok(Block(6), Error("stopping", retry: true)), Ok(Block(7)), Ok(End(7)));

        await ReadAsync(gateway, new() { From = 5, To = 7 });

        Assert.Equal(["5a", "6a", "7a"], _events);
        Assert.Equal(
            ["from=5&to=7", .. new[] { 6, 6, 6, 6, 7, 8 }.Select(static n => $"from={n}&to=7&parent={Hash(n - 1)}")],
            gateway.Queries);
        Assert.Contains(_statuses, static s => s is { Next: 6, Error.Code: "busy" });
    }

    [Fact]
    public async Task Heads_are_resolved_only_once()
    {
        await using ScriptedGateway gateway = new(Ok(Progress(null, null)), Ok(Progress(5, 6)), Ok(Block(5), Block(6), End(6)));

        await ReadAsync(gateway, new() { From = ChainHead.Finalized, To = ChainHead.Safe });

        Assert.Equal(["from=finalized&to=safe", "from=finalized&to=safe", "from=5&to=6"], gateway.Queries);
    }

    [Fact]
    public async Task Times_are_sent_in_UTC_and_resolved_only_once()
    {
        await using ScriptedGateway gateway = new("", Ok(Progress(5, 6)), Ok(Block(5)), Ok(Block(6), End(6)));
        DateTimeOffset to = new(2026, 2, 1, 2, 30, 0, 500, TimeSpan.FromHours(2));

        await ReadAsync(gateway, new() { From = new DateOnly(2026, 1, 31), To = to });

        const string times = "from=2026-01-31T00:00:00Z&to=2026-02-01T00:30:00.5Z&format=json";
        Assert.Equal(
            [times, times, "from=5&to=6", $"from=6&to=6&parent={Hash(5)}"],
            gateway.Queries.Select(static q => Uri.UnescapeDataString(q)));
    }

    [Fact]
    public async Task Head_that_the_gateway_selects_for_a_past_period_is_kept_in_each_resume()
    {
        await using ScriptedGateway gateway = new(
            Ok(Progress(5, 6, head: "finalized"), Block(5)), Ok(Progress(6, 6, head: null)), Ok(Reorg(4)));

        OpSyncException error = await Assert.ThrowsAsync<OpSyncException>(() => ReadAsync(gateway, PastPeriod));

        string resumed = $"from=6&to=6&parent={Hash(5)}&head=finalized&format=json";
        Assert.Equal([$"{PastQuery}&format=json", resumed, resumed], gateway.Queries.Select(Uri.UnescapeDataString));
        Assert.Contains("a finalized block was reorged out", error.Message, StringComparison.Ordinal);
        Assert.All(_statuses, static s => Assert.Equal(ChainHead.Finalized, s.Head));
    }

    [Fact]
    public async Task Stream_of_a_gateway_that_names_no_head_is_resumed_as_unsafe()
    {
        await using ScriptedGateway gateway = new(Ok(Progress(5, 6, head: null), Block(5)), Ok(Block(6), End(6)));

        await ReadAsync(gateway, PastPeriod);

        Assert.Equal($"from=6&to=6&parent={Hash(5)}", gateway.Queries[1]);
    }

    [Theory]
    [InlineData(500)]
    [InlineData(521)]
    [InlineData(530)]
    public async Task Error_of_a_proxy_is_retried(int status)
    {
        await using ScriptedGateway gateway = new(Response(status, "text/html", "<html>"), Ok(Block(5), End(5)));

        await ReadAsync(gateway, new() { From = 5, To = 5 });

        Assert.Equal(["5a"], _events);
    }

    [Fact]
    public async Task Unknown_parent_steps_back_one_block_at_a_time_without_delay()
    {
        await using ScriptedGateway gateway = new(
            Ok(Block(5), Block(6), Block(7), Error("unknown-parent", retry: false)), UnknownParent,
            Ok(Block(6, 'b', 'a'), Block(7, 'b'), Block(8, 'b'), End(8, 'b')));

        await ReadAsync(gateway, new() { From = 5, To = 8 });

        Assert.Equal(["5a", "6a", "7a", "reorg 6a", "reorg 5a", "6b", "7b", "8b"], _events);
        Assert.Equal(["from=5&to=8", $"from=7&to=8&parent={Hash(6)}", $"from=6&to=8&parent={Hash(5)}"], gateway.Queries);
        Assert.Empty(_time.Delays);
    }

    [Fact]
    public async Task Unknown_parent_below_all_received_blocks_restarts_without_a_parent()
    {
        await using ScriptedGateway gateway = new(Ok(Block(5)), UnknownParent, UnknownParent, Ok(Block(5, 'b'), End(5, 'b')));

        await ReadAsync(gateway, new() { From = 5, To = 5 });

        Assert.Equal(["5a", "reorg 4a", "reorg 4b", "5b"], _events);
        Assert.Equal("from=5&to=5", gateway.Queries[^1]);
    }

    [Fact]
    public async Task Unknown_parent_that_the_caller_gave_is_thrown()
    {
        await using ScriptedGateway gateway = new(Ok(Block(5)), UnknownParent, UnknownParent);

        Assert.Equal("unknown-parent", (await FailAsync(gateway, new() { From = 5, Parent = Hash(4) })).Code);
        Assert.Equal(["5a", "reorg 4a"], _events);
    }

    [Fact]
    public void Stepping_back_ends_at_the_oldest_remembered_hash()
    {
        StreamPosition position = new(new StreamOptions { From = 1 });
        const int last = StreamPosition.HashesMax + 10;
        for (int n = 1; n <= last; n++) position.Add(new BlockEvent((ulong)n, Hash(n), Hash(n - 1), default));

        List<ReorgEvent?> reorgs = [];
        while (position.TryStepBack(out ReorgEvent? reorg)) reorgs.Add(reorg);

        Assert.Equal(StreamPosition.HashesMax - 1, reorgs.Count);
        Assert.Equal(new ReorgEvent(11, Hash(11)), reorgs[^1]);
    }

    [Theory]
    [InlineData("unknown-parent")]
    [InlineData("invalid-response")]
    public async Task Finalized_block_is_never_taken_back(string code)
    {
        string last = code == "unknown-parent" ? Error(code, retry: false) : Reorg(5);
        await using ScriptedGateway gateway = new(Ok(Block(5), Block(6), last));

        Assert.Equal(code, (await FailAsync(gateway, new() { From = 5, Head = ChainHead.Finalized })).Code);
        Assert.Equal(["5a", "6a"], _events);
    }

    [Theory]
    [InlineData(404, false)]
    [InlineData(503, false)]
    [InlineData(503, null)]
    public async Task Error_status_without_retry_is_thrown_immediately_with_its_message(int status, bool? retry)
    {
        await using ScriptedGateway gateway = new(Refusal(status, "no-such-chain", retry));

        OpSyncException error = await FailAsync(gateway, new() { From = 5 });

        Assert.Equal(("no-such-chain", "Text of no-such-chain.", status), (error.Code, error.Message, error.Status));
        Assert.False(error.CanRetry);
        Assert.Single(gateway.Requests);
    }

    [Fact]
    public async Task Error_record_without_retry_is_thrown_after_the_blocks_before_it()
    {
        await using ScriptedGateway gateway = new(Ok(Block(5), Error("no-anchor", retry: false)));

        Assert.Equal("no-anchor", (await FailAsync(gateway, new() { From = 5 })).Code);
        Assert.Equal(["5a"], _events);
    }

    [Theory]
    [InlineData(200, "invalid-response")]
    [InlineData(404, "connection-failed")]
    public async Task Response_of_another_program_is_thrown_immediately(int status, string code)
    {
        await using ScriptedGateway gateway = new(Response(status, "text/html", "<html>"));

        Assert.Equal(code, (await FailAsync(gateway, new() { From = 5 })).Code);
    }

    [Theory]
    [MemberData(nameof(InvalidAfterBlock5))]
    public async Task Record_that_is_malformed_or_does_not_continue_the_chain_is_thrown(string line)
    {
        await using ScriptedGateway gateway = new(Ok(Block(5), line));

        Assert.Equal("invalid-response", (await FailAsync(gateway, new() { From = 5, To = 7 })).Code);
        Assert.Equal(["5a"], _events);
    }

    [Fact]
    public async Task First_block_must_be_the_child_of_the_callers_parent()
    {
        await using ScriptedGateway gateway = new(Ok(Block(5)));

        Assert.Equal("invalid-response", (await FailAsync(gateway, new() { From = 5, Parent = Hash(4, 'b') })).Code);
        Assert.Empty(_events);
    }

    [Fact]
    public async Task Large_block_arrives_and_an_endless_line_is_thrown()
    {
        await using ScriptedGateway gateway = new(
            Ok(Block(5, transaction: new string('0', 1 << 20)), Block(6)) + new string('0', LineBytesMax) + KeepOpen);

        Assert.Contains("longer than 4 MiB", (await FailAsync(gateway, new() { From = 5 })).Message, StringComparison.Ordinal);
        Assert.Equal(["5a", "6a"], _events);
    }

    [Fact]
    public async Task Retries_back_off_and_end_at_the_timeout_even_if_each_attempt_reports_progress()
    {
        await using ScriptedGateway gateway = new([.. Enumerable.Repeat(Ok(Progress(5, null), Error("busy", retry: true)), 20)]);

        OpSyncException error = await FailAsync(gateway, new() { From = 5, RetryTimeout = TimeSpan.FromSeconds(15) });

        Assert.Equal(("busy", true), (error.Code, error.CanRetry));
        Assert.Equal([0.25, 0.5, 1, 2, 4, 5, 2.25], _time.Delays.Select(static d => d.TotalSeconds));
    }

    [Fact]
    public async Task Retry_after_is_honored_up_to_a_minute_and_a_block_restarts_the_timeout()
    {
        await using ScriptedGateway gateway = new(
            Refusal(429, "slow", true, "Retry-After: 40\r\n"), Ok(Block(5)), Refusal(429, "slow", true, "Retry-After: 9999\r\n"),
            Ok(End(5)));

        await ReadAsync(gateway, new() { From = 5, To = 5, RetryTimeout = TimeSpan.FromSeconds(70) });

        Assert.Equal([40, 0.25, 60], _time.Delays.Select(static d => d.TotalSeconds));
    }

    [Fact]
    public async Task Silent_connection_is_replaced_but_a_slow_caller_causes_no_timeout()
    {
        await using ScriptedGateway gateway = new(Ok(Block(5)) + KeepOpen, Ok(Block(6)) + KeepOpen);
        using OpSyncClient client = new(gateway.Url) { Time = _time };
        await using IAsyncEnumerator<ChainEvent> stream = client.StreamAsync("c", new() { From = 5 }).GetAsyncEnumerator(Token);
        Assert.True(await stream.MoveNextAsync());
        Assert.Equal(0, _time.Clock.TimersArmed);

        Task<bool> next = stream.MoveNextAsync().AsTask();
        await _time.Clock.WhenArmedAsync(1, Token);
        _time.Clock.Advance(StreamConnection.IdleTimeout);

        Assert.True(await next.WaitAsync(TestTime.Max, Token));
        Assert.Equal(["from=5", $"from=6&parent={Hash(5)}"], gateway.Queries);
    }

    [Fact]
    public async Task Cancellation_ends_a_waiting_stream_without_a_retry()
    {
        await using ScriptedGateway gateway = new(Ok(Block(5)) + KeepOpen);
        using HttpClient http = new() { BaseAddress = gateway.Url };
        using OpSyncClient client = new(http) { Time = _time };
        using CancellationTokenSource stop = new();
        await using IAsyncEnumerator<ChainEvent> stream =
            client.StreamAsync("c", new() { From = 5 }).GetAsyncEnumerator(stop.Token);
        Assert.True(await stream.MoveNextAsync());

        Task<bool> next = stream.MoveNextAsync().AsTask();
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next.WaitAsync(TestTime.Max));
        Assert.Empty(_time.Delays);
    }

    [Fact]
    public async Task Invalid_arguments_are_rejected_before_any_request()
    {
        await using ScriptedGateway gateway = new();

        await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(gateway, new() { From = 5, Parent = "0x12" }));
        await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(gateway, new() { From = ChainHead.Safe, Parent = Hash(4) }));
        Assert.Throws<ArgumentException>(() => new OpSyncClient(new Uri("localhost:8645")));
        Assert.Empty(gateway.Requests);
    }

    private Task<OpSyncException> FailAsync(ScriptedGateway gateway, StreamOptions options) =>
        Assert.ThrowsAsync<OpSyncException>(() => ReadAsync(gateway, options));

    private async Task ReadAsync(ScriptedGateway gateway, StreamOptions options)
    {
        using OpSyncClient client = new(gateway.Url) { Time = _time, LineBytesMax = LineBytesMax };
        await foreach (ChainEvent change in client.StreamAsync("c", options with { OnStatus = _statuses.Add }, Token))
            _events.Add($"{(change is ReorgEvent ? "reorg " : "")}{change.Number}{change.Hash[2]}");
    }
}
