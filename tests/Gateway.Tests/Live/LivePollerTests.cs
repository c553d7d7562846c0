using System.Text;
using OpSync.Gateway.Json;
using OpSync.Gateway.Live;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Live;

public sealed class LivePollerTests
{
    private static readonly TimeSpan Overdue = LivePoller.AgeMax + TimeSpan.FromSeconds(1);

    private readonly FakeTime _time = new();
    private readonly LiveLog _log = new("e", keysMax: 16);
    private readonly LivePoller _poller;

    public LivePollerTests() => _poller = new LivePoller(_log, _time);

    [Fact]
    public async Task Failing_read_keeps_its_item_and_children_and_is_stale_until_it_succeeds()
    {
        int stored = 1;
        LiveRead range = new("range/a", () => ReturnAsync(Result("range/a", $"{stored}")));
        LiveResult? result = Result("chain/1", "live") with { Children = [range] };
        LiveRead[] reads = [new("chain/1", () => ReturnAsync(result))];
        Assert.Empty(await _poller.PollAsync(reads));

        result = null;
        stored = 2;
        Assert.Empty(await _poller.PollAsync(reads));
        Assert.Equal(["chain live", "range 2"], Events());
        _time.Advance(Overdue);
        Assert.Equal([new StaleItemJson("chain", "1", 6)], await _poller.PollAsync(reads));
        Assert.Equal(["range 2", "chain last known"], Events());

        result = Result("chain/1", "live");
        Assert.Empty(await _poller.PollAsync(reads));
        Assert.Equal(["chain live", """gone {"kind":"range","id":"a"}"""], Events());
    }

    [Fact]
    public async Task Child_that_is_no_longer_listed_is_read_until_one_more_read_succeeds()
    {
        Queue<LiveResult?> responses = new([Result("range/a", "running"), null, Result("range/a", "complete")]);
        LiveRead range = new("range/a", () => ReturnAsync(responses.Dequeue()));
        LiveResult chain = Result("chain/1", "live") with { Children = [range] };
        LiveRead[] reads = [new("chain/1", () => ReturnAsync(chain))];
        await _poller.PollAsync(reads);

        chain = chain with { Children = [], UnreadKeys = ["range/a"] };
        for (int pass = 0; pass < 4; pass++) Assert.Empty(await _poller.PollAsync(reads));

        Assert.Equal(["chain live", "range complete"], Events());
    }

    [Fact]
    public async Task Hanging_read_delays_only_one_pass_and_is_not_repeated()
    {
        int calls = 0;
        TaskCompletionSource<LiveResult?> hanging = new();
        LiveRead[] reads =
        [
            new("verdict/all", () => calls++ == 0 ? hanging.Task : ReturnAsync(null))
            {
                Substitute = static _ => [.. "unknown"u8],
            },
            new("peer/p", static () => ReturnAsync(Result("peer/p", "ok"))),
        ];
        Task<StaleItemJson[]> first = _poller.PollAsync(reads);
        _time.Advance(Overdue);
        await first;

        Assert.Equal([new StaleItemJson("verdict", "all", null)], await _poller.PollAsync(reads));
        Assert.Equal(["peer ok", "verdict unknown"], Events().Order(StringComparer.Ordinal));
        Assert.Equal(1, calls);
    }

    [Fact]
    public async Task Last_known_item_is_stale_immediately_with_its_own_age()
    {
        LiveItem item = new("node/n", [.. "1"u8]) { StaleFor = TimeSpan.FromSeconds(3) };

        LiveResult nodes = new(item, new LiveItem("node/m", Json: null));

        StaleItemJson[] stale = await _poller.PollAsync([new("nodes/all", () => ReturnAsync(nodes))]);

        Assert.Equal([new("node", "n", 3), new("node", "m", null)], stale);
        Assert.Equal(["node 1"], Events());
    }

    [Fact]
    public async Task Late_item_is_stale_sooner_while_another_item_is_stale()
    {
        LiveResult? range = Result("range/a", "1");
        LiveResult? chain = Result("chain/1", "live");
        LiveRead[] reads = [new("chain/1", () => ReturnAsync(chain)), new("range/a", () => ReturnAsync(range))];
        await _poller.PollAsync(reads);
        chain = null;
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Empty(await _poller.PollAsync(reads));

        range = null;
        _time.Advance(TimeSpan.FromSeconds(3));

        Assert.Equal([new("chain", "1", 6), new("range", "a", 3)], await _poller.PollAsync(reads));
    }

    private static Task<LiveResult?> ReturnAsync(LiveResult? result) => Task.FromResult(result);

    private static LiveResult Result(string key, string json) =>
        new(new LiveItem(key, Encoding.UTF8.GetBytes(json)) { WhenStale = static _ => [.. "last known"u8] });

    private string[] Events() => [.. _log.After(0, 16).Select(static e => $"{e.Type} {Encoding.UTF8.GetString(e.Json)}")];
}
