using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using OpSync.Dashboard.Kit;
using OpSync.TestKit;
using Xunit;
using IRequest = Microsoft.Playwright.IRequest;

namespace OpSync.Dashboard;

/// <summary>An action is offered only if the token allows it, is sent once, reports its result and keeps the focus.</summary>
[Full(Part.Dashboard)]
public sealed class ActionTests(Browser browser, Scenes scenes) : IClassFixture<Scenes>
{
    private const string Stalled = ".range:has(.chip:text('stalled'))";

    private readonly ConcurrentQueue<IRequest> _changes = [];

    [Theory]
    [InlineData("reader", "")]
    [InlineData("syncer", "Add|Cancel|Fetch|Fetch a range|Fetch again …|Fetch …|Pause|Resume")]
    public async Task Only_actions_within_the_scopes_are_offered(string scene, string expected)
    {
        await using Tab tab = await OpenAsync(scene);
        await tab.Page.EvaluateAsync("document.querySelectorAll('.unfold').forEach(b => b.click())");
        await tab.SeeAsync(".gaps li");

        IReadOnlyList<string> offered = await tab["button:visible:not(.unfold, [data-sort], #open-token)"].AllInnerTextsAsync();

        Assert.Equal(expected, string.Join('|', offered.Distinct().Order(StringComparer.Ordinal)));
    }

    [Fact]
    public async Task Double_click_pauses_a_range_once()
    {
        JsonNode? paused = null;
        await using Tab tab = await OpenAsync("gaps", _ => (200, paused!));
        paused = await FindStalledAsync(tab);
        paused["state"] = "paused";
        ILocator button = tab[$"[data-range='{paused["id"]}'] header [data-needs]"].First;

        // The response arrives between the two clicks, and turns the button into Resume.
        await button.ClickAsync();
        await tab.SeeAsync("#result", "is paused.");
        await button.EvaluateAsync("b => b.dispatchEvent(new MouseEvent('click', { bubbles: true, detail: 2 }))");

        Assert.Contains("is paused.", await tab["#result"].TextContentAsync(), StringComparison.Ordinal);
        Assert.EndsWith("/pause", Assert.Single(_changes).Url, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("gaps", "ended: cancelled.")]
    [InlineData("syncer", "It continues for its other owners.")]
    public async Task Canceling_a_shared_range_reports_the_outcome_and_keeps_the_focus_in_its_row(string scene, string result)
    {
        JsonNode? range = null;
        await using Tab tab = await OpenAsync(scene, request =>
        {
            bool isForced = request.Url.EndsWith("?force=true", StringComparison.Ordinal);
            range!["outcome"] = isForced ? "ended" : "withdrawn";
            range["state"] = isForced ? "cancelled" : "running";
            return (200, range);
        });
        range = await FindStalledAsync(tab);

        await tab[$"{Stalled} button:text('Cancel')"].PressAsync("Enter");
        await tab.Page.PressAsync("#ask-yes", "Enter");
        if (scene == "gaps") await tab.Page.PressAsync("#ask-yes:text('Cancel for all owners')", "Enter");

        await tab.SeeAsync("#result", result);
        await tab.SeeAsync($"[data-range='{range["id"]}'] button:focus");
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task Pausing_a_shared_range_asks_an_administrator_before_it_stops_the_range_for_all()
    {
        JsonNode? paused = null;
        await using Tab tab = await OpenAsync("gaps", request => request.Url.EndsWith("?force=true", StringComparison.Ordinal)
            ? (200, paused!)
            : (409, new JsonObject { ["code"] = "range-shared", ["detail"] = "The range is shared." }));
        paused = await FindStalledAsync(tab);
        paused["state"] = "paused";

        await tab.Page.ClickAsync($"{Stalled} button:text('Pause')");
        await tab.Page.ClickAsync("#ask-yes:text('Pause for all owners')");

        await tab.SeeAsync("#result", "is paused.");
        Assert.Equal(2, _changes.Count);
    }

    [Fact]
    public async Task One_click_confirms_only_one_of_two_actions()
    {
        await using Tab tab = await OpenAsync("gaps");
        await tab.Page.EvaluateAsync(
            """
            async () => {
              const { ask } = await import(new URL('forms.js', document.querySelector('script[type=module]').src));
              window.answers = Promise.all([ask('First?', '', 'Yes'), ask('Second?', '', 'Yes')]);
            }
            """);

        await tab.SeeAsync("#ask-title", "First?");
        await tab.Page.ClickAsync("#ask-yes");
        await tab.SeeAsync("#ask-title", "Second?");
        await tab.Page.Keyboard.PressAsync("Escape");

        Assert.Equal("true,false", await tab.Page.EvaluateAsync<string>("async () => `${await window.answers}`"));
    }

    [Fact]
    public async Task Editing_the_last_block_of_a_gap_keeps_its_anchor_and_a_timeout_is_not_reported_as_success()
    {
        string hash = "0x" + new string('a', 64);
        await using Tab tab = await OpenAsync(
            "gaps", static _ => (503, new JsonObject { ["code"] = "unavailable", ["detail"] = "The outcome is unknown." }));
        await tab.Page.RouteAsync("**/blocks/*", route => route.FulfillAsync(new() { Json = new { parentHash = hash } }));
        await tab.Page.ClickAsync(".chain > .unfold");
        await tab.Page.ClickAsync(".gaps button:text('Fetch …')");
        await tab.SeeAsync("#action-dialog");
        string top = (await tab["#w-last"].InputValueAsync()).Replace(",", "", StringComparison.Ordinal);

        await tab.Page.FillAsync("#w-first", "5");
        await tab.Page.FillAsync("#w-last", "9");
        await tab.SendAsync();

        await tab.SeeAsync("#action-form .fault", "The outcome is unknown.");
        Assert.Equal("", await tab["#result"].TextContentAsync());
        JsonNode anchor = JsonNode.Parse(Assert.Single(_changes).PostData!)!["anchor"]!;
        Assert.Equal((top, hash), ($"{anchor["number"]}", $"{anchor["hash"]}"));
    }

    [Fact]
    public async Task Removing_a_banned_peer_reports_that_it_stays_listed()
    {
        const string row = "[data-standing=out]";
        await using Tab tab = await OpenAsync("gaps");
        JsonNode banned = await FindAsync(tab, "v1/peers", "p => p.state === 'banned'");
        await RouteItemAsync(tab, "**/v1/peers/*", () => banned);

        await tab.Page.ClickAsync($"{row} .unfold");
        await tab.Page.ClickAsync($"{row} button:text('Remove')");
        await tab.AgreeAsync();

        await tab.SeeAsync("#result", "stays listed, because it is banned until");
        await tab.SeeAsync(row);
    }

    [Theory]
    [InlineData("running", 1, "Canceled the fetch of the state of block")]
    [InlineData("complete", 0, "Nothing was changed.")]
    public async Task Canceling_a_state_fetch_reports_the_outcome_and_spares_a_state_that_has_completed(
        string stateWhenConfirmed, int requests, string result)
    {
        await using Tab tab = await OpenAsync("gaps");
        await RouteItemAsync(
            tab, "**/states/*", () => new JsonObject { ["state"] = _changes.IsEmpty ? stateWhenConfirmed : "cancelled" });

        await tab.Page.ClickAsync("#jobs button:visible:text('Cancel')");
        await tab.AgreeAsync();

        await tab.SeeAsync("#result", result);
        Assert.Equal(requests, _changes.Count);
    }

    [Fact]
    public async Task Resume_of_a_problem_resumes_all_of_its_nodes()
    {
        await using Tab tab = await OpenAsync("crowd", awaited: "#nodes .name");
        JsonNode node = await FindAsync(tab, "v1/nodes", "() => true");
        node["state"] = "atTip";
        await tab.Page.RouteAsync("**/resume", route =>
        {
            _changes.Enqueue(route.Request);
            return route.FulfillAsync(new RouteFulfillOptions { Body = node.ToJsonString() });
        });

        await tab.Page.ClickAsync("#troubles button:has-text('Resume')");
        await tab.AgreeAsync();

        await tab.SeeAsync("#result", "zone-b-archive-op-reth-0 and op-mainnet-replica-zone-c");
        Assert.Equal(3, _changes.Select(static request => request.Url).Distinct().Count());
    }

    [Fact]
    public async Task Button_of_a_gap_keeps_the_focus_while_blocks_arrive()
    {
        await using Tab tab = await OpenAsync("advancing", awaited: ".chain .strip");
        await tab.Page.ClickAsync(".chain > .unfold");
        await tab.Page.FocusAsync(".gaps button");
        await tab.Page.EvaluateAsync("() => { window.button = document.activeElement; }");
        string? tip = await tab[".tip"].TextContentAsync();

        await tab.Page.WaitForFunctionAsync("tip => document.querySelector('.tip').textContent !== tip", tip);

        Assert.True(await tab.Page.EvaluateAsync<bool>("window.button.matches('.gaps button:focus')"));
    }

    [Fact]
    public async Task Fetch_again_keeps_the_priority_and_shows_it()
    {
        await using Tab tab = await OpenAsync("gaps");

        await tab.Page.ClickAsync(".range button:visible:text('Fetch again')");

        Assert.Equal("7", await tab["#w-priority"].InputValueAsync());
        await tab.SeeAsync("#w-priority");
    }

    [Fact]
    public async Task Typed_token_does_not_survive_a_sign_out()
    {
        await using Tab tab = await OpenAsync("gaps");
        await tab.Page.EvaluateAsync("sessionStorage.setItem('opsync.token', 'opsync_held')");
        await tab.Page.ClickAsync("#open-token");
        await tab.Page.FillAsync("#a-token", "opsync_typed");

        await tab.Page.ClickAsync("#forget");

        await tab.Page.WaitForFunctionAsync("() => document.getElementById('a-token').value === ''");
    }

    [Fact]
    public async Task Token_that_has_expired_with_a_restart_is_explained()
    {
        await using Tab tab = await OpenAsync("restarted");
        Assert.Equal("", await tab["#access-lost"].TextContentAsync());
        await tab.Page.EvaluateAsync("sessionStorage.setItem('opsync.token', 'opsync_expired')");

        await tab.Page.ReloadAsync();

        await tab.SeeAsync("#access-lost", "This tab is no longer signed in. Actions that need the scope admin are hidden.");
        await tab.ShootAsync("restarted");
    }

    /// <summary>Accepts the deletion of an item, and returns the item to each read.</summary>
    private async Task RouteItemAsync(Tab tab, string pattern, Func<JsonNode> read) => await tab.Page.RouteAsync(pattern, route =>
    {
        if (route.Request.Method == "GET") return route.FulfillAsync(new RouteFulfillOptions { Body = read().ToJsonString() });
        _changes.Enqueue(route.Request);
        return route.FulfillAsync(new RouteFulfillOptions { Status = 204 });
    });

    private static Task<JsonNode> FindStalledAsync(Tab tab) => FindAsync(tab, "v1/ranges?state=open", "r => r.stall");

    private static async Task<JsonNode> FindAsync(Tab tab, string list, string predicate) =>
        JsonNode.Parse(await tab.Page.EvaluateAsync<string>(
            $"async () => JSON.stringify((await (await fetch('{list}')).json()).items.find({predicate}))"))!;

    /// <summary>Opens a scene, and responds to the requests that change a range.</summary>
    private async Task<Tab> OpenAsync(
        string scene, Func<IRequest, (int Status, JsonNode Body)>? respond = null, string awaited = Stalled)
    {
        Skip.Unless(scenes.Address is not null, "'node' is not installed.");
        Tab tab = await browser.OpenAsync();
        await tab.Page.RouteAsync(static url => url.Contains("/v1/ranges", StringComparison.Ordinal), route =>
        {
            if (route.Request.Method == "GET") return route.ContinueAsync();
            _changes.Enqueue(route.Request);
            (int status, JsonNode body) = respond?.Invoke(route.Request) ?? (500, new JsonObject());
            return route.FulfillAsync(new RouteFulfillOptions { Status = status, Body = body.ToJsonString() });
        });
        await tab.Page.GotoAsync($"{scenes.Address}{scene}/");
        await tab.SeeAsync(awaited);
        return tab;
    }
}
