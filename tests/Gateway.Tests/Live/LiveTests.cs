using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Live;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Live;

/// <summary>Server-sent events.</summary>
public sealed class LiveTests
{
    private const string PeerId = "16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Range_events_cover_its_progress_from_start_to_completion()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string id = await gateway.PostRangeAsync(1, 300);
        await using Subscriber subscriber = await Subscriber.OpenAsync(gateway, $"/v1/ranges/{id}/events");
        Assert.Equal("running", (string)(await subscriber.NextAsync("range"))["state"]!);

        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        JsonNode range;
        ulong stored = 0;
        do
        {
            range = await subscriber.NextAsync("range");
            Assert.True((ulong)range["stored"]! >= stored, "It went back.");
            stored = (ulong)range["stored"]!;
        }
        while ((string)range["state"]! != "complete");

        Assert.Equal(300UL, stored);
    }

    [Fact]
    public async Task Reconnecting_subscriber_gets_only_the_changes()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        string first = await gateway.PostRangeAsync(1, 10);
        await gateway.CompleteAsync(first);
        string lastId;
        JsonNode received;

        // A feed without subscribers ends after a while, and its event IDs with it.
        await using Subscriber staying = await Subscriber.OpenAsync(gateway, "/v1/events");
        await using (Subscriber subscriber = await Subscriber.OpenAsync(gateway, "/v1/events"))
        {
            await subscriber.UntilAsync("range", r => (string)r["id"]! == first && (string)r["state"]! == "complete");
            lastId = subscriber.LastId;
            received = subscriber.Seen[^1].Data;
        }

        string second = await gateway.PostRangeAsync(11, 20);
        await gateway.CompleteAsync(second);
        await using Subscriber again = await Subscriber.OpenAsync(gateway, "/v1/events", lastId);
        await again.UntilAsync("range", r => (string)r["id"]! == second && (string)r["state"]! == "complete");
        Assert.DoesNotContain(again.Seen, e => e.Type == "reset" || JsonNode.DeepEquals(e.Data, received));

        // An ID from an earlier run of the service is ignored, so the full state is sent.
        await using Subscriber foreignSubscriber = await Subscriber.OpenAsync(gateway, "/v1/events", "0-5");
        await foreignSubscriber.UntilAsync("range", r => (string)r["id"]! == second);
        await foreignSubscriber.UntilAsync("range", r => (string)r["id"]! == first);
    }

    [Theory]
    [InlineData("/v1/events")]
    [InlineData("/v1/chains/samples/events")]
    public async Task Last_event_id_is_accepted_in_the_query_and_live_streams_disable_proxy_buffering(string path)
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await using Subscriber subscriber = await Subscriber.OpenAsync(gateway, path);
        await subscriber.NextAsync("chain");
        await using Subscriber again = await Subscriber.OpenAsync(gateway, $"{path}?lastEventId={subscriber.LastId}");
        await gateway.PostRangeAsync(1, 10);
        Assert.NotEqual("reset", (await again.FirstAsync()).Type);

        foreach (string live in (string[])[path, "/v1/chains/samples/stream?from=1"])
        {
            using HttpResponseMessage response =
                await gateway.Client.GetAsync(live, HttpCompletionOption.ResponseHeadersRead, Token);
            Assert.Equal(["no"], response.Headers.GetValues("X-Accel-Buffering"));
        }
    }

    [Fact]
    public async Task Event_id_of_the_service_feed_is_not_a_valid_cursor_for_a_chain_feed()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        LiveFeeds feeds = gateway.Services.GetRequiredService<LiveFeeds>();
        LiveFeed one = feeds.Enter(LiveSubject.Service), other = feeds.Enter(new LiveSubject(TestChain.Right.Spec.ChainId, null));
        await SiloWorld.UntilAsync(() => Task.FromResult(one.Log.After(0, 1) is [_]), () => "nothing");
        LiveEvent first = Assert.Single(one.Log.After(0, 1));
        string id = Encoding.UTF8.GetString(first.Frame).Split('\n')[0]["id: ".Length..];

        // A feed without subscribers ends, and the next feed for the same subject restarts its sequence.
        Assert.Equal(first.Sequence, one.Log.CursorOf(id));
        Assert.Equal(0, other.Log.CursorOf(id));
        one.Leave();
        other.Leave();
    }

    [Fact]
    public async Task Chain_events_include_its_ranges_and_peers()
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        await using Subscriber subscriber = await Subscriber.OpenAsync(gateway, "/v1/chains/samples/events");

        await subscriber.UntilAsync("chain", c => (ulong)c["blocks"]! == 10);
        await subscriber.UntilAsync("peer", p => (string)p["peerId"]! == "honest" && (long)p["ok"]! == 10);
    }

    [Fact]
    public async Task New_subscriber_gets_the_latest_reorg_and_a_chain_event_without_the_lag_field()
    {
        FakeChainTip tip = new();
        tip.Grow(299, 303);
        tip.Reorganise(301, 304);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Heads.Over, sharesSilo: true);
        await using Subscriber subscriber = await Subscriber.OpenAsync(gateway, "/v1/events");

        await subscriber.UntilAsync("chain", c => c["unsafe"] is not null && c["lag"] is null && (string)c["state"]! == "live");
        await subscriber.UntilAsync(
            "reorganisation", r => ((string)r["chain"]!, (int)r["sequence"]!, (int)r["first"]!) == ("samples", 1, 301));
    }

    [Long]
    [Fact]
    public async Task Outage_is_reported_in_heartbeats_and_in_the_events_for_subscribers_that_ignore_them()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string id = await gateway.PostRangeAsync(1, 300);
        await using Subscriber subscriber = await Subscriber.OpenAsync(gateway, "/v1/events");
        await subscriber.UntilAsync("heartbeat", static h => h["stale"]!.AsArray().Count == 0 && h["problem"] is null);
        Assert.Contains(subscriber.Seen, static e => e.Type == "verdict");

        await gateway.World.KillAsync();

        await subscriber.UntilAsync("verdict", static v => !(bool)v["ok"]! && (long)v["troubles"]![0]!["id"]! == 0);
        await subscriber.UntilAsync("heartbeat", h => h["problem"] is not null
            && h["stale"]!.AsArray().Any(s => (string)s!["id"]! == id && (long?)s["ageSeconds"] >= 5));
        JsonNode range = subscriber.Seen.Last(static e => e.Type == "range").Data;
        Assert.Equal((300UL, "running"), ((ulong)range["total"]!, (string)range["state"]!));
        Assert.DoesNotContain(subscriber.Seen, static e => e.Type == "gone");
    }

    [Long]
    [Fact]
    public async Task Thousand_idle_subscribers_use_at_most_200_MiB_and_one_above_the_limit_gets_429()
    {
        GatewayLimits limits = new() { CallerSubscribersMax = 1_000, TokenRate = 100_000 };
        await using TestGateway gateway = await TestGateway.OpenAsync(limits);
        await gateway.PostRangeAsync(1, 10);
        using HttpClient client = gateway.NewClient(TestGateway.Admin);
        long before = MemoryInUse();
        HttpResponseMessage[] open = new HttpResponseMessage[limits.CallerSubscribersMax];
        for (int i = 0; i < open.Length; i++)
        {
            open[i] = await client.GetAsync("/v1/events", HttpCompletionOption.ResponseHeadersRead, Token);
            Assert.Equal(HttpStatusCode.OK, open[i].StatusCode);
        }

        LiveFeeds feeds = (LiveFeeds)gateway.Services.GetService(typeof(LiveFeeds))!;
        Assert.Equal((1_000, 1), (feeds.Slots.Used, feeds.Count));
        await gateway.GetAsync("/v1/events", HttpStatusCode.TooManyRequests);
        await gateway.GetAsync("/v1/status");

        // The measurement includes the client side and, temporarily, other tests.
        await SiloWorld.UntilAsync(
            () => Task.FromResult(MemoryInUse() - before <= 200L << 20),
            () => $"{(MemoryInUse() - before) >> 20} MiB");

        foreach (HttpResponseMessage one in open) one.Dispose();
        await SiloWorld.UntilAsync(() => Task.FromResult(feeds.Slots.Used == 0), () => $"{feeds.Slots.Used} subscribers stay.");
        await gateway.GetAsync("/v1/status");
    }

    [Fact]
    public async Task Peer_removal_is_sent_to_current_and_reconnecting_subscribers()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string added = $"/ip4/127.0.0.1/tcp/1/p2p/{PeerId}";
        await gateway.PostAsync("/v1/peers", $$"""{"chain":"samples","address":"{{added}}"}""", HttpStatusCode.Created);
        await using Subscriber subscriber = await Subscriber.OpenAsync(gateway, "/v1/events");
        Assert.Equal("reset", (await subscriber.FirstAsync()).Type);
        await subscriber.UntilAsync("peer", p => (string)p["peerId"]! == PeerId);
        await using Subscriber leaver = await Subscriber.OpenAsync(gateway, "/v1/events");
        await leaver.UntilAsync("peer", p => (string)p["peerId"]! == PeerId);
        await leaver.DisposeAsync();

        await gateway.SendAsync(HttpMethod.Delete, $"/v1/peers/{PeerId}", null, HttpStatusCode.NoContent);

        await subscriber.UntilAsync("gone", g => ((string)g["kind"]!, (string)g["id"]!) == ("peer", PeerId));
        await using Subscriber back = await Subscriber.OpenAsync(gateway, "/v1/events", leaver.LastId);
        Assert.NotEqual("reset", (await back.FirstAsync()).Type);
        await back.UntilAsync("gone", g => (string)g["id"]! == PeerId);
    }

    [Fact]
    public void Event_log_records_a_removal_once_and_evicts_it_before_existing_entities()
    {
        LiveLog log = new("e", keysMax: 3);
        foreach (string key in new[] { "peer/a", "peer/b", "range/c" }) log.Set(key, "t", "1"u8.ToArray());
        log.Retain(new HashSet<string> { "peer/a", "range/c" });
        log.Retain(new HashSet<string> { "peer/a", "range/c" });

        LiveEvent gone = Assert.Single(log.After(3, 10));
        Assert.Equal("id: e-4\nevent: gone\ndata: {\"kind\":\"peer\",\"id\":\"b\"}\n\n", Encoding.ASCII.GetString(gone.Frame));

        // After the removal event is evicted, a subscriber with an older cursor gets the full state.
        log.Set("peer/d", "t", "1"u8.ToArray());
        Assert.Equal(["peer/a", "range/c", "peer/d"], log.After(0, 10).Select(e => e.Key));
        Assert.Equal((0L, 4L), (log.CursorOf("e-3"), log.CursorOf("e-4")));

        // An entity that returns is reported again.
        log.Retain(new HashSet<string> { "range/c", "peer/d" });
        log.Set("peer/a", "t", "1"u8.ToArray());
        Assert.False(log.After(0, 10)[^1].IsGone);
    }

    [Fact]
    public void Event_log_keeps_the_latest_state_of_each_entity()
    {
        LiveLog log = new("e", keysMax: 3);
        log.Set("a", "t", "1"u8.ToArray());
        log.Set("b", "t", "1"u8.ToArray());
        log.Set("a", "t", "2"u8.ToArray());
        log.Set("b", "t", "1"u8.ToArray());   // no change

        Assert.Equal([("b", 2L), ("a", 3L)], log.After(0, 10).Select(e => (e.Key, e.Sequence)));
        Assert.Equal("id: e-3\nevent: t\ndata: 2\n\n", Encoding.ASCII.GetString(log.After(2, 10).Single().Frame));
        Assert.Equal(["b"], log.After(0, 1).Select(e => e.Key));
        Assert.Empty(log.After(3, 10));
        Assert.Equal((3L, 0L, 0L, 0L), (log.CursorOf("e-3"), log.CursorOf("f-3"), log.CursorOf(null), log.CursorOf("e-x")));

        log.Set("c", "t", "1"u8.ToArray());
        log.Set("d", "t", "1"u8.ToArray());   // one more than the capacity
        Assert.Equal(["a", "c", "d"], log.After(0, 10).Select(e => e.Key));
    }

    [Fact]
    public void Event_log_detects_a_cursor_that_is_too_old_and_returns_only_new_events_otherwise()
    {
        LiveLog log = new("e", keysMax: 3);
        for (int n = 1; n <= 3; n++) log.Set($"{n}", "t", "1"u8.ToArray());
        Assert.Equal((3L, true), (log.Last, log.HasAllAfter(0)));
        log.Set("4", "t", "1"u8.ToArray());
        Assert.Equal((false, true), (log.HasAllAfter(0), log.HasAllAfter(1)));
        Assert.Equal(["4"], log.After(3, 10).Select(static e => e.Key));
    }

    [Fact]
    public void Event_log_wakes_waiters_only_when_a_value_changes()
    {
        LiveLog log = new("e", keysMax: 3);
        log.Set("a", "t", "1"u8.ToArray());
        Task waiting = log.Changed;
        log.Set("a", "t", "1"u8.ToArray());
        Assert.False(waiting.IsCompleted);
        log.Set("a", "t", "2"u8.ToArray());
        Assert.True(waiting.IsCompleted);
        Assert.False(log.Changed.IsCompleted);
    }

    private sealed class Subscriber(HttpResponseMessage response, StreamReader reader) : IAsyncDisposable
    {
        public string LastId { get; private set; } = "";

        public List<(string Type, JsonNode Data)> Seen { get; } = [];

        public static async Task<Subscriber> OpenAsync(TestGateway gateway, string path, string? lastId = null)
        {
            using HttpRequestMessage request = new(HttpMethod.Get, path);
            if (lastId is not null) request.Headers.Add("Last-Event-ID", lastId);
            HttpResponseMessage response =
                await gateway.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
            Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.MediaType);
            return new Subscriber(response, new StreamReader(await response.Content.ReadAsStreamAsync(Token)));
        }

        public async Task<JsonNode> NextAsync(string type)
        {
            while (true)
            {
                (string current, JsonNode data) = await NextAsync();
                if (current == type) return data;
            }
        }

        public async Task<(string Type, JsonNode Data)> FirstAsync() => Seen is [var first, ..] ? first : await NextAsync();

        private async Task<(string Type, JsonNode Data)> NextAsync()
        {
            string current = "";
            while (true)
            {
                string line = await reader.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token)
                    ?? throw new EndOfStreamException();
                if (line.StartsWith("id: ", StringComparison.Ordinal)) LastId = line[4..];
                if (line.StartsWith("event: ", StringComparison.Ordinal)) current = line[7..];
                if (!line.StartsWith("data: ", StringComparison.Ordinal)) continue;
                JsonNode data = JsonNode.Parse(line[6..])!;
                Seen.Add((current, data));
                return (current, data);
            }
        }

        public async Task UntilAsync(string type, Func<JsonNode, bool> condition)
        {
            if (Seen.Any(e => e.Type == type && condition(e.Data))) return;
            while (!condition(await NextAsync(type)))
            {
            }
        }

        public ValueTask DisposeAsync()
        {
            reader.Dispose();
            response.Dispose();
            return ValueTask.CompletedTask;
        }
    }

    /// <summary>Returns the resident memory without the GC nursery, which in a test process is larger than the limit.</summary>
    private static long MemoryInUse()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return Environment.WorkingSet;
    }
}
