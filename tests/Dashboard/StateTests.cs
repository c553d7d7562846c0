using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using OpSync.Dashboard.Kit;
using OpSync.Libp2p.Identity;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Dashboard;

/// <summary>The dashboard shows an accurate state when it has no data: loading, unauthorized or disconnected.</summary>
[Long]
public sealed class StateTests(Browser browser, DemoChain demo, StateTests.Idle idle) : IClassFixture<StateTests.Idle>
{
    [Full(Part.Dashboard)]
    [Fact]
    public async Task Dashboard_shows_connecting_until_the_first_response()
    {
        await using Tab tab = await browser.OpenAsync();
        TaskCompletionSource release = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await tab.Page.RouteAsync("**/v1/status", async route =>
        {
            await release.Task;
            await route.ContinueAsync();
        });

        await tab.Page.GotoAsync(idle.Address);
        await tab.SeeAsync("#link-text", "connecting");
        await tab.SeeAsync("#verdict-title", "Loading");
        await tab.SeeAsync(".ghosts");
        await tab.SeeNotAsync("#nodes-empty");
        Assert.True(await tab["#open-add"].IsDisabledAsync());
        await tab.ShootAsync("loading");

        release.SetResult();
        await tab.SeeAsync("#nodes-empty", "No node yet");
        await tab.SeeNotAsync(".ghosts");
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task Dashboard_requires_a_token_and_stores_it_per_tab_by_default()
    {
        using TempDirectory temp = new();
        Opsync.Result made = (await Opsync.RunAsync("token", "new")).ExpectExit(0);
        string token = made.Output.Trim();
        JsonNode entry = JsonNode.Parse(made.Error[made.Error.LastIndexOf('{')..])!;
        await using Service service = await demo.StartServiceAsync(temp["data"], arguments:
            [
                "--set", $"http.tokens[0].name={entry["name"]}", "--set", $"http.tokens[0].hash={entry["hash"]}",
                "--set", "http.tokens[0].scopes=read,sync,admin",
            ]);
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(service.Address);

        await tab.SeeAsync("#locked", "needs a token");
        await tab.SeeNotAsync("#content");
        await tab.SeeAsync("#link-text", "not signed in");
        await tab.ShootAsync("unauthorised");

        await tab.Page.FillAsync("#locked-token", "opsync_wrong");
        await tab.Page.PressAsync("#locked-token", "Enter");
        await tab.SeeAsync("#locked-why", "not known");
        Assert.Null(await StoredAsync(tab, "sessionStorage"));

        await tab.Page.FillAsync("#locked-token", $"\u201C{token}\u200B\u201D");   // as pasted from a chat
        await tab.Page.PressAsync("#locked-token", "Enter");
        await tab.SeeAsync("#nodes-empty");
        await tab.SeeAsync("#link-text", "connected");
        Assert.Equal(token, await StoredAsync(tab, "sessionStorage"));
        Assert.Null(await StoredAsync(tab, "localStorage"));
        Assert.Equal("", await tab.Page.EvaluateAsync<string>("document.cookie"));

        await tab.Page.ReloadAsync();
        await tab.SeeAsync("#link-text", "connected");
        await tab.Page.ClickAsync("#open-token");
        await tab.SeeAsync("#token-state", "with the scopes read, sync and admin");
        await tab.ShootAsync("access");
        await tab.Page.ClickAsync("#forget");
        await tab.SeeAsync("#locked", "needs a token");
        await tab.SeeNotAsync("#content");
        Assert.Null(await StoredAsync(tab, "sessionStorage"));

        // The user can opt to share the token with all tabs.
        await tab.Page.CheckAsync("#locked-keep");
        await tab.Page.FillAsync("#locked-token", token);
        await tab.Page.PressAsync("#locked-token", "Enter");
        await tab.SeeAsync("#link-text", "connected");
        await using Tab other = await tab.OpenAnotherAsync();
        await other.Page.GotoAsync(service.Address);
        await other.SeeAsync("#link-text", "connected");
        await other.Page.ClickAsync("#open-token");
        await other.Page.ClickAsync("#forget");
        await other.SeeAsync("#locked:visible", "needs a token");
        await tab.SeeAsync("#link-text", "not signed in");
        Assert.Null(await StoredAsync(tab, "localStorage"));

        // A tab with its own token is signed out too, even if it shows another page meanwhile.
        foreach (Tab signingIn in (Tab[])[tab, other])
        {
            await signingIn.Page.UncheckAsync("#locked-keep");
            await signingIn.Page.FillAsync("#locked-token", token);
            await signingIn.Page.PressAsync("#locked-token", "Enter");
            await signingIn.SeeAsync("#link-text", "connected");
        }

        await tab.Page.GotoAsync("about:blank");
        await other.Page.ClickAsync("#open-token");
        await other.Page.ClickAsync("#forget");
        await tab.Page.GotoAsync(service.Address);
        await tab.SeeAsync("#link-text", "not signed in");
        Assert.Null(await StoredAsync(tab, "sessionStorage"));
        Assert.Empty(tab.Complaints);
    }

    [Full(Part.Dashboard)]
    [Fact]
    public async Task Sign_in_link_makes_the_tab_an_administrator_until_the_token_expires()
    {
        using TempDirectory temp = new();
        await using Service service = await demo.StartServiceAsync(temp["data"], arguments: [Service.ClosedAdmin]);
        await using Tab tab = await browser.OpenAsync();
        ConcurrentQueue<string> requested = [];
        tab.Page.Request += (_, request) => requested.Enqueue(request.Url.Split('#')[0]);

        await tab.Page.GotoAsync(service.SignInLink);
        string? token = await TestTime.UntilAsync(() => StoredAsync(tab, "sessionStorage"), static held => held is not null);
        await tab.SeeAsync("#link-text", "connected");
        Assert.EndsWith($"#token={token}", service.SignInLink, StringComparison.Ordinal);
        Assert.Equal("", await tab.Page.EvaluateAsync<string>("location.hash"));
        Assert.DoesNotContain(requested, url => url.Contains(token!, StringComparison.Ordinal));

        // An old link does not replace a valid token.
        await tab.Page.EvaluateAsync("location.hash = 'token=opsync_expired'");
        await tab.SeeAsync("#token-form .fault", "has expired");
        Assert.Equal(token, await StoredAsync(tab, "sessionStorage"));

        // After a restart, the tab holds an unknown token, and continues without it.
        await tab.Page.EvaluateAsync("sessionStorage.setItem('opsync.token', 'opsync_expired')");
        await tab.Page.ReloadAsync();
        await tab.SeeAsync("#link-text", "connected");
        Assert.Null(await StoredAsync(tab, "sessionStorage"));
        await tab.Page.ClickAsync("#open-token");
        await tab.SeeAsync("#token-state", "You can read and post ranges");
    }

    [Full(Part.Dashboard)]
    [Fact]
    public async Task Lost_connection_is_shown_immediately_and_restored_when_the_service_returns()
    {
        using TempDirectory temp = new();
        await using Service first = await demo.StartServiceAsync(temp["data"], $"127.0.0.1:{FreePort.Find()}");
        await using Tab tab = await browser.OpenAsync();
        ConcurrentQueue<string?> places = [];
        tab.Page.Request += (_, request) =>
        {
            if (request.Url.EndsWith("/v1/events", StringComparison.Ordinal))
                places.Enqueue(request.Headers.GetValueOrDefault("last-event-id"));
        };
        await tab.Page.GotoAsync(first.Address);
        await tab.SeeAsync("#link-text", "connected");
        await tab.PostRangeAsync(demo.First, demo.Last, null, demo.LastHash);
        await tab.SeeAsync(".range .chip", "stalled");

        await first.KillAsync();
        await tab.SeeAsync("#verdict-title", "The connection is lost.");
        await tab.SeeAsync(".range.old .as-of", "as of");
        await tab.SeeAsync("#retry");
        Assert.Contains("lost", await tab["#alarm"].TextContentAsync(), StringComparison.Ordinal);
        await tab.SeeAsync(".range");
        await tab.ShootAsync("broken");
        await tab.FillAsync("peer", ("address", "/ip4/127.0.0.1/tcp/1/p2p/x"));
        await tab.SendAsync();
        await tab.SeeAsync("#action-form .fault", "cannot be reached");
        await tab.Page.Keyboard.PressAsync("Escape");

        await using Service second = await demo.StartServiceAsync(temp["data"], first.EndPoint);
        await tab.SeeAsync("#link-text", "connected");
        await tab.SeeAsync(".range:not(.old) .chip", "stalled");
        await tab.SeeNotAsync("#retry");

        // The first request asked for all events, and the later one only for missed events.
        Assert.Null(places.First());
        Assert.NotNull(places.Last());
        Assert.Empty(tab.Complaints);
    }

    /// <summary>Browsers allow six connections per host across all tabs.</summary>
    [Full(Part.Dashboard)]
    [Fact]
    public async Task Seven_open_tabs_all_receive_updates()
    {
        using TempDirectory temp = new();
        await using Service service = await demo.StartServiceAsync(temp["data"]);
        await using Tab first = await browser.OpenAsync();
        List<Tab> tabs = [first];
        while (tabs.Count < 7) tabs.Add(await first.OpenAnotherAsync());
        foreach (Tab tab in tabs)
        {
            await tab.Page.GotoAsync(service.Address);
            await tab.SeeAsync("#link-text", "connected");
        }

        await tabs[^1].PostRangeAsync(demo.First, demo.Last, null, demo.LastHash);
        foreach (Tab tab in tabs) await tab.SeeAsync(".range .chip", "stalled");
        Assert.All(tabs, static t => Assert.Empty(t.Complaints));
    }

    [Full(Part.Dashboard)]
    [Fact]
    public async Task Stalled_range_shows_its_reason_and_invalid_input_is_explained_in_the_dialog()
    {
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(idle.Address);
        await tab.SeeAsync("#link-text", "connected");

        // No anchor covers it.
        await tab.PostRangeAsync(demo.First, demo.Last, null, null);
        await tab.SeeAsync("#action-form .fault", "anchor");
        await tab.Page.FillAsync("#w-hash", demo.LastHash[..20] + "…");
        await tab.SendAsync();
        await tab.SeeAsync("#action-form .fault", "cut short");
        await tab.Page.FillAsync("#w-last", "the last");
        await tab.SendAsync();
        await tab.SeeAsync("#action-form .fault", "'the last'");

        await tab.Page.FillAsync("#w-last", $"{demo.Last:N0}");   // as the dashboard formats it
        await tab.Page.FillAsync("#w-hash", demo.LastHash);
        await tab.SendAsync();
        await tab.SeeAsync(".range .why", "No peer is known");
        await tab.SeeAsync("#ranges-sum", "1 stalled");
        await tab.SeeAsync(".chain .whole", "in a stalled range");
        await tab.ShootAsync("stalled");

        await tab.Page.ClickAsync(".range button:has-text('Pause')");
        await tab.SeeAsync(".range .chip", "paused");
        await tab.Page.ClickAsync(".range button:has-text('Resume')");
        await tab.SeeAsync(".range .chip", "stalled");
        await tab.Page.ClickAsync(".range button:has-text('Cancel')");
        await tab.SeeAsync("#ask-text", "Stored blocks are kept");
        await tab.AgreeAsync();
        await tab.SeeAsync(".range .chip", "cancelled");
        await tab.SeeAsync("#result", "ended: cancelled");
        await tab.Page.ClickAsync(".range button:has-text('Fetch again')");
        Assert.Equal($"{demo.First:N0}", await tab["#w-first"].InputValueAsync());
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task A_node_is_added_paused_and_removed()
    {
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(idle.Address);
        await tab.SeeAsync("#nodes-empty");

        await tab.FillAsync("node", ("name", "replica 1"), ("url", $"http://127.0.0.1:{FreePort.Find()}"), ("jwtSecret", "12"));
        await tab.SendAsync();
        await tab.SeeAsync("#action-form .fault", "no spaces");
        await tab.Page.FillAsync("#w-name", "replica-1");
        await tab.SendAsync();
        await tab.SeeAsync("#action-form .fault", "64 hex digits");   // the gateway's error message
        await tab.Page.FillAsync("#w-jwtSecret", new string('a', 64));
        await tab.SendAsync();
        const string node = "[data-node=replica-1]";
        await tab.SeeAsync($"{node} .chip", "unreachable");
        await tab.ShootAsync("node");

        await tab.Page.ClickAsync($"{node} .unfold");
        await tab.Page.ClickAsync($"{node} button:has-text('Pause')");
        await tab.Page.Locator("#w-seconds").SelectOptionAsync("3600");
        await tab.Page.FillAsync("#w-why", "Its disk is changed.");
        await tab.ShootAsync("pause");
        await tab.SendAsync();
        await tab.SeeAsync($"{node} .chip", "paused");
        await tab.SeeAsync(node, "Its disk is changed.");
        await tab.Page.ClickAsync($"{node} button:has-text('Remove')");
        await tab.AgreeAsync();
        await tab.SeeAsync("#nodes-empty");
        Assert.Empty(tab.Complaints);
    }

    [Full(Part.Dashboard)]
    [Fact]
    public async Task Target_and_state_forms_fail_without_a_safe_head_and_a_subnet_is_blocked_and_unblocked()
    {
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(idle.Address);
        foreach (string form in (string[])["target", "state"])
        {
            await tab.FillAsync(form);
            await tab.SendAsync();
            await tab.SeeAsync("#action-form .fault", "safe");
            await tab.Page.Keyboard.PressAsync("Escape");
        }

        await tab.FillAsync("blocked", ("network", "198.51.100.0/24"));
        await tab.SendAsync();
        await tab.SeeAsync("#blocked-list", "198.51.100.0/24");
        await tab.Page.ClickAsync("#blocked-list button");
        await tab.SeeNotAsync("#blocked");
        Assert.Empty(tab.Complaints);
    }

    [Full(Part.Dashboard)]
    [Fact]
    public async Task Range_can_be_posted_by_keyboard_alone_and_focus_returns_to_the_add_button()
    {
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(idle.Address);
        await tab.SeeAsync("#link-text", "connected");

        await tab.Page.Keyboard.PressAsync("Tab");
        Assert.Equal("skip", await FocusedAsync(tab, "className"));
        await tab.Page.Keyboard.PressAsync("Tab");
        Assert.Equal("open-token", await FocusedAsync(tab, "id"));
        await tab.Page.Keyboard.PressAsync("Tab");
        Assert.Equal("open-add", await FocusedAsync(tab, "id"));
        Assert.Equal("solid", await tab.Page.EvaluateAsync<string>("getComputedStyle(document.activeElement).outlineStyle"));

        await tab.Page.Keyboard.PressAsync("Enter");
        await tab.SeeAsync("#add-dialog");
        await tab.Page.Keyboard.PressAsync("Tab");
        await tab.Page.Keyboard.PressAsync("Enter");
        await tab.SeeAsync("#action-title", "Fetch a range");
        Assert.Equal("w-first", await FocusedAsync(tab, "id"));
        await tab.Page.Keyboard.TypeAsync($"{demo.First}");
        await tab.Page.Keyboard.PressAsync("Tab");
        await tab.Page.Keyboard.TypeAsync($"{demo.Last}");
        await tab.Page.Keyboard.PressAsync("Tab");
        await tab.Page.Keyboard.TypeAsync(demo.LastHash);
        await tab.ShootAsync("dialog");
        await tab.Page.Keyboard.PressAsync("Enter");
        await tab.SeeAsync(".range .chip", "stalled");
        await tab.SeeNotAsync("#action-dialog");   // the event may arrive before the response, which closes the dialog
        Assert.Equal("open-add", await FocusedAsync(tab, "id"));

        await tab.Page.Keyboard.PressAsync("Enter");
        await tab.Page.Keyboard.PressAsync("Escape");
        await tab.SeeNotAsync("#add-dialog");
        Assert.Equal("open-add", await FocusedAsync(tab, "id"));
    }

    [Fact]
    public async Task Peer_supplied_text_is_not_rendered_as_html()
    {
        const string agent = "<img src=x onerror=alert(1)><b>agent</b>";
        using PeerIdentity absentPeer = PeerIdentity.Create(KeyType.Secp256k1);
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.RouteAsync("**/v1/events", static route =>
            route.FulfillAsync(new RouteFulfillOptions { Status = 200, ContentType = "text/event-stream", Body = "" }));
        await tab.Page.RouteAsync("**/v1/peers?*", async route =>
        {
            IAPIResponse response = await route.FetchAsync();
            JsonNode page = JsonNode.Parse(await response.TextAsync())!;
            foreach (JsonNode? peer in page["items"]!.AsArray()) peer!["agent"] = agent;
            await route.FulfillAsync(new RouteFulfillOptions { Response = response, Body = page.ToJsonString() });
        });
        await tab.Page.GotoAsync(idle.Address);
        await tab.SeeAsync("body[data-state=ready]");
        await tab.AddPeerAsync($"/ip4/127.0.0.1/tcp/1/p2p/{absentPeer.Id}");
        await tab.Page.ReloadAsync();

        await tab.SeeAsync($"[data-peer='{absentPeer.Id}']", agent);
        Assert.Equal(0, await tab["#peers img, #peers b"].CountAsync());

        // Other tests expect this service to have no peers.
        await tab.RemovePeerAsync(absentPeer.Id);
    }

    [Full(Part.Dashboard)]
    [Fact]
    public async Task Stale_response_does_not_overwrite_a_newer_event()
    {
        using PeerIdentity absentPeer = PeerIdentity.Create(KeyType.Secp256k1);
        TaskCompletionSource release = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.RouteAsync("**/v1/peers", async route =>
        {
            IAPIResponse response = await route.FetchAsync();
            JsonNode peer = JsonNode.Parse(await response.TextAsync())!;
            (peer["state"], peer["connected"]) = ("ok", true);
            await release.Task;
            await route.FulfillAsync(new RouteFulfillOptions { Response = response, Body = peer.ToJsonString() });
        });
        await tab.Page.GotoAsync(idle.Address);
        await tab.SeeAsync("#link-text", "connected");
        await tab.FillAsync("peer", ("address", $"/ip4/127.0.0.1/tcp/1/p2p/{absentPeer.Id}"));
        await tab.SendAsync();
        await tab.SeeAsync($"[data-peer='{absentPeer.Id}']", "cannot be reached");

        release.SetResult();
        await tab.SeeNotAsync("#action-dialog");
        await tab.Page.EvaluateAsync("() => new Promise(drawn => requestAnimationFrame(() => requestAnimationFrame(drawn)))");
        Assert.Equal("trouble", await tab[$"[data-peer='{absentPeer.Id}']"].GetAttributeAsync("data-standing"));

        await tab.Page.UnrouteAllAsync();
        await tab.RemovePeerAsync(absentPeer.Id);
        Assert.Empty(tab.Complaints);
    }

    private static Task<string?> StoredAsync(Tab tab, string where) =>
        tab.Page.EvaluateAsync<string?>($"{where}.getItem('opsync.token')");

    private static Task<string> FocusedAsync(Tab tab, string property) =>
        tab.Page.EvaluateAsync<string>($"document.activeElement.{property}");

    /// <summary>A service without peers, shared by the tests in this class that leave it unchanged.</summary>
    public sealed class Idle(DemoChain demo) : Fixture
    {
        private readonly TempDirectory _temp = new();
        private Service? _service;

        public string Address => _service!.Address;

        protected override async ValueTask StartAsync() => _service = await demo.StartServiceAsync(_temp["data"]);

        protected override async ValueTask StopAsync()
        {
            if (_service is not null) await _service.DisposeAsync();
            _temp.Dispose();
        }
    }
}
