using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Notifications;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Health.Notifications;

/// <summary>Posting incidents to webhooks.</summary>
public sealed class WebhookTests
{
    private static readonly DateTimeOffset s_began = new(2026, 12, 1, 8, 0, 0, TimeSpan.Zero);

    private static readonly HealthSummary Verdict = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Failing_receiver_delays_no_other_and_later_gets_its_alerts_in_order_except_rejected_ones()
    {
        FakeTime time = new();
        FakeLogger<WebhookNotifier> log = new();
        using Receivers receivers = new(static (host, n) => (host, n) switch
        {
            ("bad.example", 1) => 500,
            ("bad.example", 2) => null,   // accepts the request and never responds
            ("bad.example", 3) => 0,
            ("bad.example", 4) => 429,
            ("bad.example", >= 6 and <= 9) => 400,   // for every message format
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
        Incident[] others =
        [
            IncidentOf(2) with { Level = Severity.Notice },
            IncidentOf(3),   // rejected permanently, which must not block the next one
            IncidentOf(4) with { Node = null, Level = Severity.Warning },
        ];
        webhooks.Publish([IncidentOf(1), .. others], Verdict);
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Ids("good.example")), static ids => ids.Length == 3);
        await AdvanceUntilAsync(time, () => webhooks.Publish([IncidentOf(1), .. others], Verdict).Count == 0);
        Incident resolved = IncidentOf(1) with { Ended = s_began.AddMinutes(5) };
        await AdvanceUntilAsync(time, () => webhooks.Publish([resolved, .. others], Verdict).Count == 0);
        Assert.Equal([1, 3, 4, 1], receivers.Ids("good.example"));
        Assert.Equal([1, 4, 1], receivers.Ids("bad.example"));
        JsonNode[] notes = receivers.Taken("bad.example");
        Assert.Equal(
            [
                "fleet-1, critical (nodeUnreachable): node-1: Reports &lt;!channel&gt; &amp; fails. "
                    + "Start it. https://page.example/",
                "fleet-1, warning (nodeUnreachable): op-mainnet: Reports &lt;!channel&gt; &amp; fails. "
                    + "Start it. https://page.example/",
                "fleet-1, resolved after 5 min (nodeUnreachable): node-1: The problem was: Reports &lt;!channel&gt; &amp; fails. "
                    + "Current status: Healthy. https://page.example/",
            ],
            notes.Select(static n => (string?)n["text"]));
        JsonNode incident = notes[0]["incident"]!;
        Assert.Equal(
            ("fleet-1", "nodeUnreachable", "critical", 10, "Reports <!channel> & fails."),
            ((string?)notes[0]["service"], (string?)incident["code"], (string?)incident["level"], (int)incident["chainId"]!,
                (string?)incident["text"]));
        Assert.True(incident.AsObject().ContainsKey("ended"));

        await webhooks.StopAsync(Token);
        Assert.Contains(
            "Failed to send incident notifications to https://bad.example: HTTP status 500",
            log.Messages()[0], StringComparison.Ordinal);
        Assert.Contains("accepts incident notifications again", log.Messages()[1], StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", string.Join('\n', log.Messages()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Receiver_that_was_down_for_hours_gets_the_current_state()
    {
        FakeTime time = new();
        bool isDown = true;
        using Receivers receivers = new((_, _) => Volatile.Read(ref isDown) ? 503 : 200);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")] }, ServerHeaders.None, time,
            new FakeLogger<WebhookNotifier>(), receivers);
        await AdvanceUntilAsync(
            time, () => webhooks.Publish([IncidentOf(1), IncidentOf(2)], Verdict).Count == 2 && time.Elapsed.TotalHours > 2,
            step: TimeSpan.FromSeconds(9));
        Assert.InRange(receivers.Asked("a.example"), 1, 130);
        Assert.False(webhooks.HasReceivers);

        Incident[] current = [IncidentOf(1), IncidentOf(2) with { Ended = s_began.AddHours(1) }];
        webhooks.Publish(current, Verdict);
        int failed = receivers.Asked("a.example");
        await AdvanceUntilAsync(
            time, () => webhooks.Publish(current, Verdict).Count > 0 && receivers.Asked("a.example") > failed + 1);
        Volatile.Write(ref isDown, false);
        await AdvanceUntilAsync(time, () => webhooks.Publish(current, Verdict).Count == 0);
        Assert.Equal([2, 1], receivers.Ids("a.example"));
        Assert.NotNull(receivers.Taken("a.example")[0]["incident"]!["ended"]);
        Assert.True(webhooks.HasReceivers);
    }

    [Theory]
    [InlineData("nodeRefusing", "The node at 10.0.0.1 rejects the token. Check its secret.", "at 10.0.0.1 rejects the token.")]
    [InlineData("pairSilent", "It failed: it rejects the token: set pair.token.", "It failed: it rejects the token.")]
    [InlineData("nodeFailover", "The op-node stopped. OpSync returned to standby at block 9.", "to standby at block 9.")]
    public void Resolution_has_no_advice(string code, string text, string ending)
    {
        Incident open = IncidentOf(1) with { Code = code, Text = text };
        IncidentPayload payload = IncidentPayload.Of([open with { Ended = open.Began }], Verdict, new WebhookSettings());
        Assert.EndsWith($"{ending} Current status: Healthy.", payload.Text, StringComparison.Ordinal);
        Assert.Null(payload.Incident.Advice);
    }

    [Fact]
    public async Task Escalation_is_sent_once_and_a_receiver_added_by_a_reload_gets_the_open_incident()
    {
        FakeTime time = new();
        using Receivers receivers = new(static (_, _) => 200);
        WebhookSettings settings = new() { Urls = [new Uri("http://a.example")] };
        using WebhookNotifier webhooks = new(settings, ServerHeaders.None, time, new FakeLogger<WebhookNotifier>(), receivers);
        await DeliverAsync(Severity.Warning);
        await DeliverAsync(Severity.Critical);
        time.Advance(TimeSpan.FromHours(1));
        webhooks.Reload(settings with { Urls = [.. settings.Urls, new Uri("http://b.example")] });
        await DeliverAsync(Severity.Critical);
        Assert.Equal(["warning", "critical"], LevelsAt("a.example"));
        Assert.Equal(["critical"], LevelsAt("b.example"));

        Task DeliverAsync(Severity level) => TestTime.UntilAsync(
            () => Task.FromResult(webhooks.Publish([IncidentOf(1) with { Level = level }], Verdict)),
            static ids => ids.Count == 0);
        IEnumerable<string> LevelsAt(string host) => receivers.Taken(host).Select(static n => (string)n["incident"]!["level"]!);
    }

    [Fact]
    public async Task Resolution_is_sent_after_a_restart_only_to_the_receivers_that_lack_it()
    {
        using Receivers before = new(static (host, _) => host == "down.example" ? 404 : 200), after = new(static (_, _) => 200);
        Incident[] incidents = [IncidentOf(1) with { Ended = s_began }];
        Dictionary<string, long[]> accepted = [];
        await PublishAsync(before, ["up", "down"], _ => accepted.Values.Any(static ids => ids.Length > 0));
        await PublishAsync(after, ["up", "down", "new"], static pending => pending.Count == 0);
        Assert.Equal((0, 1, 0), (after.Asked("up.example"), after.Asked("down.example"), after.Asked("new.example")));

        async Task PublishAsync(Receivers receivers, string[] hosts, Func<IReadOnlySet<long>, bool> isDone)
        {
            using WebhookNotifier webhooks = new(
                new WebhookSettings { Urls = [.. hosts.Select(static h => new Uri($"http://{h}.example"))] }, ServerHeaders.None,
                new FakeTime(), new FakeLogger<WebhookNotifier>(), receivers);
            await TestTime.UntilAsync(() => Task.FromResult(webhooks.Publish(incidents, Verdict, accepted)), isDone);
        }
    }

    [Fact]
    public void Message_that_keeps_failing_blocks_only_later_messages_about_the_same_problem()
    {
        IncidentOutbox outbox = CreateOutbox(new FakeTime());
        outbox.Update([IncidentOf(1) with { Ended = s_began }, IncidentOf(2), IncidentOf(3) with { Node = "other" }], Verdict);
        Assert.Equal(
            [1, 1, 1, 1, 1, 3, 1, 3],
            Enumerable.Range(0, 8).Select(_ => (int)JsonNode.Parse(outbox.Next()!.Formats.First())!["incident"]!["id"]!));
    }

    [Fact]
    public void Receiver_that_once_accepted_only_the_Alertmanager_format_gets_the_full_payload_again()
    {
        FakeTime time = new();
        IncidentOutbox outbox = CreateOutbox(time);
        Assert.IsType<JsonArray>(Accept(Enumerable.Last));
        Assert.IsType<JsonObject>(Accept(Enumerable.First));
        Assert.Null(Accept(Enumerable.First));

        JsonNode? Accept(Func<IEnumerable<byte[]>, byte[]> choose)
        {
            time.Advance(IncidentOutbox.ResendInterval);
            outbox.Update([IncidentOf(1)], Verdict);
            if (outbox.Next() is not { } next) return null;
            byte[] body = choose(next.Formats);
            next.OnDone(body);
            return JsonNode.Parse(body);
        }
    }

    [Fact]
    public async Task Redirect_is_not_followed()
    {
        FakeLogger<WebhookNotifier> log = new();
        int elsewhere = 0;
        using HttpListener listener = new() { Prefixes = { $"http://127.0.0.1:{FreePort.Find()}/" } };
        listener.Start();
        Task serving = Task.Run(
            async () =>
            {
                while (true)
                {
                    HttpListenerContext context = await listener.AcceptAsync();
                    if (context.Request.Url!.AbsolutePath == "/elsewhere") Interlocked.Increment(ref elsewhere);
                    context.Response.Redirect("/elsewhere");
                    context.Response.StatusCode = 307;
                    context.Response.Close();
                }
            },
            Token);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri(listener.Prefixes.First())] }, ServerHeaders.None, PatientTime.Instance, log);
        await webhooks.StartAsync(Token);
        webhooks.Publish([IncidentOf(1)], Verdict);
        await TestTime.UntilAsync(() => Task.FromResult(log.Messages()), static all => all.Length > 0);
        Assert.Contains("the URL redirects", log.Messages()[0], StringComparison.Ordinal);
        await webhooks.StopAsync(Token);
        listener.Close();
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal(0, elsewhere);
    }

    [Fact]
    public async Task Node_incidents_with_one_cause_are_sent_as_one_alert()
    {
        using Receivers receivers = new(static (_, _) => 200);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")] }, ServerHeaders.None, PatientTime.Instance,
            new FakeLogger<WebhookNotifier>(), receivers);
        await webhooks.StartAsync(Token);
        webhooks.Publish(
            [.. Enumerable.Range(1, 41).Select(static i => IncidentOf(i) with { Node = $"node-{i}", Cause = 1 })],
            new HealthSummary { Count = 1 });
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Ids("a.example")), static ids => ids.Length == 1);
        JsonNode note = Assert.Single(receivers.Taken("a.example"));
        Assert.StartsWith(
            "opsync, critical (nodeUnreachable): node-1, node-2, node-3 and 38 others: Reports",
            (string?)note["text"], StringComparison.Ordinal);
        Assert.Equal((41, "notWell"), (note["incidents"]!.AsArray().Count, (string?)note["state"]));
        await webhooks.StopAsync(Token);
    }

    /// <summary>Google Chat rejects messages with unknown fields, and Discord uses a different name for the text field.</summary>
    [Theory]
    [InlineData("text", "opsync, critical (nodeUnreachable): node-1: Reports &lt;!channel&gt; &amp; fails. Start it.")]
    [InlineData("content", "opsync, critical (nodeUnreachable): node-1: Reports <!channel> & fails. Start it.")]
    public async Task Chat_service_that_rejects_extra_fields_receives_only_the_text(string field, string expected)
    {
        using Receivers receivers = new(static (_, _) => 200) { Fields = [field, "allowed_mentions"] };
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")] }, ServerHeaders.None, PatientTime.Instance,
            new FakeLogger<WebhookNotifier>(), receivers);
        await webhooks.StartAsync(Token);
        webhooks.Publish([IncidentOf(1)], Verdict);
        await TestTime.UntilAsync(() => Task.FromResult(receivers.Taken("a.example")), static taken => taken.Length == 1);
        Assert.Equal(expected, (string?)receivers.Taken("a.example")[0][field]);
        await webhooks.StopAsync(Token);
    }

    [Long]
    [Fact]
    public async Task Real_Alertmanager_follows_an_escalation_its_own_restart_and_the_resolution()
    {
        using TempDirectory temp = new();
        using Alertmanager alertmanager = await Alertmanager.StartAsync(temp.Path);
        ShiftedTime time = new();
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [alertmanager.Url] }, ServerHeaders.None, time, new FakeLogger<WebhookNotifier>());
        Incident incident = IncidentOf(1) with { Began = time.GetUtcNow().AddHours(-1) };
        await UntilFiringAsync(incident with { Level = Severity.Warning }, "nodeUnreachable warning");
        await UntilFiringAsync(incident, "nodeUnreachable critical");
        JsonNode alert = Assert.Single(await alertmanager.GetAlertsAsync())!;
        Assert.Equal(
            ("10", "node-1", "Start it."),
            ((string?)alert["labels"]!["chain"], (string?)alert["labels"]!["node"],
                (string?)alert["annotations"]!["description"]));
        Assert.True((DateTimeOffset)alert["endsAt"]! <= time.GetUtcNow().AddMinutes(5));   // the default resolve_timeout

        await alertmanager.RestartAsync();
        time.Skip(IncidentOutbox.ResendInterval);
        await UntilFiringAsync(incident, "nodeUnreachable critical");
        await UntilFiringAsync(incident with { Ended = incident.Began.AddMinutes(5), Level = Severity.Warning }, "");

        Task UntilFiringAsync(Incident current, string expected) => TestTime.UntilAsync(
            () =>
            {
                webhooks.Publish([current], Verdict);
                return alertmanager.GetFiringAsync();
            },
            firing => firing == expected, static firing => firing);
    }

    [Long]
    [Fact]
    public async Task Real_Alertmanager_opens_and_resolves_alerts_although_the_local_clock_is_ahead()
    {
        using TempDirectory temp = new();
        using Alertmanager alertmanager = await Alertmanager.StartAsync(temp.Path);
        ShiftedTime time = new();
        time.SkipWall(TimeSpan.FromHours(1));
        Incident incident = IncidentOf(1) with { Began = time.GetUtcNow() };
        await DeliverAsync(incident);
        Assert.Equal("nodeUnreachable critical", await alertmanager.GetFiringAsync());
        await DeliverAsync(incident with { Ended = time.GetUtcNow() });
        Assert.Equal("", await alertmanager.GetFiringAsync());

        // Each notification is the first after a restart, when the receiver's time is still unknown.
        async Task DeliverAsync(Incident current)
        {
            using WebhookNotifier webhooks = new(
                new WebhookSettings { Urls = [alertmanager.Url] }, ServerHeaders.None, time, new FakeLogger<WebhookNotifier>());
            await TestTime.UntilAsync(
                () => Task.FromResult(webhooks.Publish([current], Verdict)), static ids => ids.Count == 0);
        }
    }

    [Fact]
    public void Alertmanager_alert_has_an_end_only_once_it_is_resolved()
    {
        Incident open = IncidentOf(1);

        Assert.Equal((false, true), (HasEnd(open), HasEnd(open with { Ended = open.Began })));

        static bool HasEnd(Incident incident) =>
            JsonNode.Parse(AlertmanagerPayload.Write([(incident, incident.Level)], "opsync", incident.Began))![0]!
                .AsObject().ContainsKey("endsAt");
    }

    /// <summary>A delayed heartbeat would wrongly signal that the service is working now.</summary>
    [Fact]
    public async Task Heartbeats_are_GET_requests_and_only_the_latest_undelivered_one_is_retried()
    {
        FakeTime time = new();
        FakeLogger<WebhookNotifier> log = new();
        using Receivers receivers = new(static (_, n) => n <= 2 ? 400 : 200);
        using WebhookNotifier webhooks = new(
            new WebhookSettings { Urls = [new Uri("http://a.example")], Heartbeat = new Uri("https://b.example/ping/SECRET") },
            ServerHeaders.None, time, log, receivers);
        await webhooks.StartAsync(Token);
        webhooks.SendHeartbeat();
        await TestTime.UntilAsync(() => Task.FromResult(log.Messages()), static all => all.Length == 1);
        for (int i = 0; i < 5; i++) webhooks.SendHeartbeat();
        await AdvanceUntilAsync(time, () => log.Messages().Length == 2);
        await webhooks.StopAsync(Token);

        Assert.Equal((0, 3), (receivers.Asked("a.example"), receivers.Asked("b.example")));
        Assert.Equal(1, receivers.Calls);
        Assert.Equal(2, log.Messages().Length);
        Assert.Contains(
            "Failed to send heartbeats to https://b.example: HTTP status 400", log.Messages()[0],
            StringComparison.Ordinal);
        Assert.Contains("https://b.example accepts heartbeats again", log.Messages()[1], StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", string.Join('\n', log.Messages()), StringComparison.Ordinal);
    }

    /// <summary>Advances the fake clock from timer to timer until the condition holds.</summary>
    /// <param name="step">Time per check; null to advance to the next timer.</param>
    private static async Task AdvanceUntilAsync(FakeTime time, Func<bool> isSo, TimeSpan? step = null)
    {
        long started = TimeProvider.System.GetTimestamp();
        while (!isSo())
        {
            Assert.True(TimeProvider.System.GetElapsedTime(started) < TestTime.Max, "The condition was not met.");
            if (step is { } by) time.Advance(by);
            else time.AdvanceToNext();

            // Do not queue each of hundreds of steps behind other tests.
            await Task.Delay(1, Token).ConfigureAwait(false);
        }
    }

    private static IncidentOutbox CreateOutbox(FakeTime time) =>
        new(new Uri("http://a.example"), static () => new WebhookSettings(), time.GetUtcNow, time);

    private static Incident IncidentOf(long id) => new()
    {
        Id = id,
        Code = "nodeUnreachable",
        Level = Severity.Critical,
        ChainId = 10,
        Node = "node-1",
        Text = "Reports <!channel> & fails.",
        Advice = "Start it.",
        Began = s_began,
    };

    /// <summary>
    /// Scripted webhook receivers. By host and request number, the script returns a status code, 0 for a broken connection, or
    /// null for no response.
    /// </summary>
    private sealed class Receivers(Func<string, int, int?> script) : HttpMessageHandler
    {
        private readonly ConcurrentDictionary<string, int> _asked = new();
        private readonly ConcurrentQueue<(string Host, JsonNode Body)> _taken = [];
        private int _calls;

        /// <summary>Allowed message fields, the first of which is required. Null allows any field.</summary>
        public string[]? Fields { get; init; }

        /// <summary>Number of accepted requests without a body.</summary>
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
            if (status is null) await Task.Delay(Timeout.Infinite, cancellationToken);
            if (status is 0) throw new HttpRequestException(HttpRequestError.ConnectionError, "SECRET");
            if (status is 200 && body is not null) _taken.Enqueue((host, body));
            else if (status is 200) Interlocked.Increment(ref _calls);
            return new HttpResponseMessage((HttpStatusCode)status!);
        }
    }
}
