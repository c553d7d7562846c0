using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Monitoring;
using OpSync.Silo.Http;
using OpSync.Silo.Monitoring;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Monitoring;

/// <summary>Incidents that are posted to others.</summary>
public sealed class WebhookTests
{
    private static readonly DateTimeOffset s_began = new(2026, 12, 1, 8, 0, 0, TimeSpan.Zero);

    private static readonly HealthSummary s_verdict = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Receiver_that_fails_is_slow_and_comes_back_hears_all_in_order_and_no_other_waits_for_it()
    {
        FakeTime time = new();
        LogLines<WebhookNotifier> log = new();
        using Receivers receivers = new(static (host, n) => (host, n) switch
        {
            ("bad.example", 1) => 500,
            ("bad.example", 2) => null,   // it takes the request, and never answers
            ("bad.example", 3) => 0,
            ("bad.example", 4) => 429,
            ("bad.example", >= 6 and <= 9) => 400,   // in every form
            _ => 200,
        });
        using WebhookNotifier webhooks = new(
            new WebhookSettings
            {
                Urls = [new Uri("https://user:SECRET@bad.example/services/SECRET?key=SECRET"), new Uri("http://good.example")],
                Service = "fleet-1",
                Chains = new Dictionary<ulong, string> { [10] = "op-mainnet" },
                Page = new Uri("https://page.example/"),
            },
            ServerHeaders.None, time, log, receivers);
        await webhooks.StartAsync(Token);
        webhooks.Notify([IncidentOf(1)], s_verdict);
        webhooks.Notify([IncidentOf(2) with { Level = Severity.Notice }], s_verdict);
        webhooks.Notify([IncidentOf(3)], s_verdict);   // refused for good, which holds up nobody
        webhooks.Notify([IncidentOf(4) with { Node = null, Level = Severity.Warning }], s_verdict);
        webhooks.Notify([IncidentOf(1) with { Ended = s_began.AddMinutes(5) }], s_verdict);

        await TestTime.UntilAsync(() => Task.FromResult(receivers.Ids("good.example")), static ids => ids.Length == 4);
        Assert.Equal([1, 3, 4, 1], receivers.Ids("good.example"));
        await AdvanceUntilAsync(time, () => receivers.Ids("bad.example").Length == 3);
        Assert.Equal([1, 4, 1], receivers.Ids("bad.example"));
        JsonNode[] notes = receivers.Taken("bad.example");
        Assert.Equal(
            [
                "fleet-1, critical: node-1: It says &lt;!channel&gt; &amp; fails. Start it. https://page.example/",
                "fleet-1, warning: op-mainnet: It says &lt;!channel&gt; &amp; fails. Start it. https://page.example/",
                "fleet-1, over after 5 min: node-1: It says &lt;!channel&gt; &amp; fails. All is well. https://page.example/",
            ],
            notes.Select(static n => (string?)n["text"]));
        JsonNode incident = notes[0]["incident"]!;
        Assert.Equal(
            ("fleet-1", "nodeUnreachable", "critical", 10, "It says <!channel> & fails."),
            ((string?)notes[0]["service"], (string?)incident["code"], (string?)incident["level"], (int)incident["chainId"]!,
                (string?)incident["text"]));
        Assert.True(incident.AsObject().ContainsKey("ended"));

        await webhooks.StopAsync(Token);
        Assert.Contains(
            "https://bad.example does not take incidents: it answers with HTTP status 500", log.All[0], StringComparison.Ordinal);
        Assert.Contains("takes incidents again", log.All[1], StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", string.Join('\n', log.All), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Note_that_is_not_taken_within_an_hour_is_given_up_and_the_next_one_has_its_turn()
    {
        FakeTime time = new();
        LogLines<WebhookNotifier> log = new();
        bool isDown = true;
        using Receivers receivers = new((_, _) => Volatile.Read(ref isDown) ? 503 : 200);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")] }, ServerHeaders.None, time, log, receivers);
        await webhooks.StartAsync(Token);
        webhooks.Notify([IncidentOf(1)], s_verdict);
        await AdvanceUntilAsync(time, () => log.All.Any(static l => l.Contains("was not told", StringComparison.Ordinal)));
        Assert.InRange(receivers.Asked("a.example"), 10, 25);
        Assert.False(webhooks.HasReceivers);

        Volatile.Write(ref isDown, false);
        webhooks.Notify([IncidentOf(2)], s_verdict);
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Ids("a.example")), static ids => ids.Length == 1);
        Assert.Equal([2], receivers.Ids("a.example"));
        await TestTime.UntilAsync(() => Task.FromResult(webhooks.HasReceivers), static isHeard => isHeard);
        await webhooks.StopAsync(Token);
    }

    [Fact]
    public async Task Redirect_is_not_followed()
    {
        LogLines<WebhookNotifier> log = new();
        int elsewhere = 0;
        using HttpListener listener = new() { Prefixes = { $"http://127.0.0.1:{FreePort.Find()}/" } };
        listener.Start();
        Task serving = Task.Run(
            async () =>
            {
                while (true)
                {
                    HttpListenerContext context = await listener.GetContextAsync();
                    if (context.Request.Url!.AbsolutePath == "/elsewhere") Interlocked.Increment(ref elsewhere);
                    context.Response.Redirect("/elsewhere");
                    context.Response.StatusCode = 307;
                    context.Response.Close();
                }
            },
            Token);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri(listener.Prefixes.First())] }, ServerHeaders.None, TimeProvider.System, log);
        await webhooks.StartAsync(Token);
        webhooks.Notify([IncidentOf(1)], s_verdict);
        await TestTime.UntilAsync(() => Task.FromResult(log.All), static all => all.Length > 0);
        Assert.Contains("it has moved", log.All[0], StringComparison.Ordinal);
        await webhooks.StopAsync(Token);
        listener.Close();
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal(0, elsewhere);
    }

    [Fact]
    public async Task Nodes_with_one_cause_come_in_one_note()
    {
        using Receivers receivers = new(static (_, _) => 200);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")] }, ServerHeaders.None, TimeProvider.System,
            new LogLines<WebhookNotifier>(), receivers);
        await webhooks.StartAsync(Token);
        webhooks.Notify(
            [.. Enumerable.Range(1, 41).Select(static i => IncidentOf(i) with { Node = $"node-{i}" })],
            new HealthSummary { Count = 1 });
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Ids("a.example")), static ids => ids.Length == 1);
        JsonNode note = Assert.Single(receivers.Taken("a.example"));
        Assert.StartsWith(
            "opsync, critical: node-1, node-2, node-3 and 38 others: It says", (string?)note["text"], StringComparison.Ordinal);
        Assert.Equal((41, "notWell"), (note["incidents"]!.AsArray().Count, (string?)note["state"]));
        await webhooks.StopAsync(Token);
    }

    /// <summary>Google Chat refuses a message with fields that it does not know, and Discord has another name for the
    /// text.</summary>
    [Theory]
    [InlineData("text", "opsync, critical: node-1: It says &lt;!channel&gt; &amp; fails. Start it.")]
    [InlineData("content", "opsync, critical: node-1: It says <!channel> & fails. Start it.")]
    public async Task Chat_that_knows_no_other_field_gets_the_text_alone(string field, string expected)
    {
        using Receivers receivers = new(static (_, _) => 200) { Fields = [field, "allowed_mentions"] };
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")] }, ServerHeaders.None, TimeProvider.System,
            new LogLines<WebhookNotifier>(), receivers);
        await webhooks.StartAsync(Token);
        webhooks.Notify([IncidentOf(1)], s_verdict);
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Taken("a.example")), static taken => taken.Length == 1);
        Assert.Equal(expected, (string?)receivers.Taken("a.example")[0][field]);
        await webhooks.StopAsync(Token);
    }

    /// <summary>It takes what is not told again for the end, unless the end is given.</summary>
    [Theory]
    [InlineData(Severity.Critical)]
    [InlineData(Severity.Warning)]
    public async Task Alertmanager_gets_alerts_that_last_until_they_are_over(Severity atTheEnd)
    {
        using Receivers receivers = new(static (_, _) => 200) { TakesAlerts = true };
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example/api/v2/alerts")] }, ServerHeaders.None, TimeProvider.System,
            new LogLines<WebhookNotifier>(), receivers);
        await webhooks.StartAsync(Token);
        webhooks.Notify([IncidentOf(1)], s_verdict);
        webhooks.Notify([IncidentOf(1) with { Ended = s_began.AddMinutes(5), Level = atTheEnd }], s_verdict);
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Taken("a.example")), static taken => taken.Length == 2);
        JsonNode[] alerts =
        [
            .. receivers.Taken("a.example").Select(
                static a => Assert.Single(a.AsArray(), static one => (string?)one!["labels"]!["severity"] == "critical")!),
        ];
        Assert.Equal(
            ("nodeUnreachable", "critical", "10", "node-1", "Start it."),
            ((string?)alerts[0]["labels"]!["alertname"], (string?)alerts[0]["labels"]!["severity"],
                (string?)alerts[0]["labels"]!["chain"], (string?)alerts[0]["labels"]!["node"],
                (string?)alerts[0]["annotations"]!["description"]));
        Assert.Equal(alerts[0]["labels"]!.ToJsonString(), alerts[1]["labels"]!.ToJsonString());
        Assert.True((DateTimeOffset)alerts[0]["endsAt"]! > s_began.AddDays(7));
        Assert.Equal(s_began.AddMinutes(5), (DateTimeOffset)alerts[1]["endsAt"]!);
        await webhooks.StopAsync(Token);
    }

    /// <summary>A late sign of life would say that all works now.</summary>
    [Fact]
    public async Task Signs_of_life_are_plain_calls_and_of_those_that_do_not_get_through_only_the_newest_counts()
    {
        FakeTime time = new();
        LogLines<WebhookNotifier> log = new();
        using Receivers receivers = new(static (_, n) => n <= 2 ? 400 : 200);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")], Heartbeat = new Uri("https://b.example/ping/SECRET") },
            ServerHeaders.None, time, log, receivers);
        await webhooks.StartAsync(Token);
        webhooks.SendHeartbeat();
        await TestTime.UntilAsync(() => Task.FromResult(log.All), static all => all.Length == 1);
        for (int i = 0; i < 5; i++) webhooks.SendHeartbeat();
        await AdvanceUntilAsync(time, () => receivers.Asked("b.example") == 4);
        await webhooks.StopAsync(Token);

        Assert.Equal((0, 4), (receivers.Asked("a.example"), receivers.Asked("b.example")));
        Assert.Equal(2, receivers.Calls);
        Assert.Equal(2, log.All.Length);
        Assert.Contains(
            "https://b.example does not take signs of life: it answers with HTTP status 400", log.All[0],
            StringComparison.Ordinal);
        Assert.Contains("https://b.example takes signs of life again", log.All[1], StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", string.Join('\n', log.All), StringComparison.Ordinal);
    }

    /// <summary>Lets time pass as fast as somebody waits for it.</summary>
    private static async Task AdvanceUntilAsync(FakeTime time, Func<bool> isSo)
    {
        while (!isSo())
        {
            time.AdvanceToNext();
            await Task.Delay(1, Token);
        }
    }

    private static Incident IncidentOf(long id) => new()
    {
        Id = id,
        Code = "nodeUnreachable",
        Level = Severity.Critical,
        ChainId = 10,
        Node = "node-1",
        Text = "It says <!channel> & fails.",
        Advice = "Start it.",
        Began = s_began,
    };

    /// <summary>Receivers that answer as a script says, by host and by the number of the request: with a status, with 0 for a
    /// connection that breaks, or never.</summary>
    private sealed class Receivers(Func<string, int, int?> script) : HttpMessageHandler
    {
        private readonly ConcurrentDictionary<string, int> _asked = new();
        private readonly ConcurrentQueue<(string Host, JsonNode Body)> _taken = [];
        private int _calls;

        /// <summary>Fields that a message may have; the first of them it must have. Null for any.</summary>
        public string[]? Fields { get; init; }

        /// <summary>True if it takes a list of alerts, and nothing else.</summary>
        public bool TakesAlerts { get; init; }

        /// <summary>Calls without a body that were taken.</summary>
        public int Calls => _calls;

        public int Asked(string host) => _asked.GetValueOrDefault(host);

        public JsonNode[] Taken(string host) => [.. _taken.Where(t => t.Host == host).Select(static t => t.Body)];

        public long[] Ids(string host) => [.. Taken(host).Select(static b => (long)b["incident"]!["id"]!)];

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string host = request.RequestUri!.Host;
            JsonNode? body = request.Method == HttpMethod.Get ? null
                : JsonNode.Parse(await request.Content!.ReadAsStringAsync(CancellationToken.None))!;
            int? status = script(host, _asked.AddOrUpdate(host, 1, static (_, n) => n + 1));
            if (Fields is [var text, ..]
                && (body is not JsonObject all || !all.ContainsKey(text) || all.Any(f => !Fields.Contains(f.Key)))) status = 400;
            if (TakesAlerts && body is not JsonArray) status = 400;
            if (status is null) await Task.Delay(Timeout.Infinite, cancellationToken);
            if (status is 0) throw new HttpRequestException(HttpRequestError.ConnectionError, "SECRET");
            if (status is 200 && body is not null) _taken.Enqueue((host, body));
            else if (status is 200) Interlocked.Increment(ref _calls);
            return new HttpResponseMessage((HttpStatusCode)status!);
        }
    }
}
