using Microsoft.Playwright;
using OpSync.Dashboard.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Dashboard;

/// <summary>How the dashboard renders rare or slow-to-reach service states, at every viewport width.</summary>
[Full(Part.Dashboard)]
public sealed class SceneTests(Browser browser, Scenes scenes) : IClassFixture<Scenes>
{
    private static readonly int[] Widths = [320, 390, 600, 820, 900, 1_400];

    [Theory]
    [InlineData("healthy", "Healthy.", "[data-node=reth-2]", "connection refused")]
    [InlineData("picture", "Healthy.", ".range .shares li:has(.chip:visible)", "banned")]
    [InlineData("mixed", "Unhealthy: 1 problem.", ".stages [data-stage=requested]", "requested: unknown")]
    [InlineData("mixed", "Unhealthy: 1 problem.", "#peers", "at least")]
    [InlineData("forty", "Unhealthy: 1 problem.", "[data-node=base-12]", "for 90 min now")]
    [InlineData("rollout", "Unhealthy: 1 problem.", "[data-node=op-07] .chip", "draining")]
    [InlineData("large", "Unhealthy: 2 problems.", "[data-node=op-201]", "no route to host")]
    [InlineData("reorging", "Healthy.", ".chain .whole", "63 blocks stored, but the tip needs 2 more.")]
    [InlineData("database", "Unhealthy: 1 problem.", "#silos .chip", "no database")]
    [InlineData("cut", "Unhealthy: 1 problem.", "#troubles", "and 37 others")]
    [InlineData("down", "Unhealthy: 2 problems.", "#troubles [data-code=nodeStopped] button:visible", "Resume")]
    [InlineData("silent", "Unhealthy: 1 problem.", ".chain .chip", "stalled")]
    [InlineData("down", "Unhealthy: 2 problems.", "#troubles [data-code=nodeStopped] code", "nodeStopped")]
    [InlineData("full", "Unhealthy: 2 problems.", "#troubles [data-code=storeFull] button:visible", "Delete old blocks")]
    [InlineData("first", "Catching up: 19,402 blocks, about 8 minutes.", ".chain .whole", "not stored yet, being fetched.")]
    [InlineData("alone", "Unhealthy: 1 problem.", ".range:nth-child(2) .why", "Stalled for the same reason.")]
    [InlineData("gaps", "Unhealthy: 1 problem.", ".chain .whole", "2,000 of 3,038 blocks are not stored yet")]
    [InlineData("unread", "Unhealthy: 1 problem.", "[data-chain=base-mainnet] .chip", "unavailable")]
    [InlineData("empty", "Unhealthy: 1 problem.", "#troubles button:visible", "Add a peer")]
    [InlineData("odd", "Unhealthy: 1 problem.", "[data-node=x]", "<img src=x onerror=alert(1)>")]
    [InlineData("old", "status is unavailable", "#nodes", "reth-1")]
    [InlineData("stale", "No silo has responded since", ".range.old .as-of", "as of 42 s ago")]
    [InlineData("stale", "No silo has responded since", ".chain.old .whole", "last known stored blocks")]
    [InlineData("outage", "No silo has responded since", "#peers-unknown:visible", "unavailable")]
    [InlineData("teams", "Healthy.", "#streams tbody:nth-of-type(1)", "1,412 blocks/s")]
    [InlineData("teams", "Healthy.", "#streams .old .as-of", "as of 12 s ago")]
    [InlineData("wide", "Catching up: 16Ui…", "[data-node=x]", "refusing")]
    [InlineData("crowd", "Healthy.", "#blocked-list", "2001:db8:85a3:1234:5678:8a2e:3707:7334/127")]
    [InlineData("lost", "The connection is lost.", "#link-text", "no connection")]
    public async Task Each_mocked_service_status_is_displayed_fits_the_viewport_and_has_enough_contrast(
        string scene, string verdict, string place, string text)
    {
        Skip.Unless(scenes.Address is not null, "'node' is not installed.");
        string faint = await File.ReadAllTextAsync(
            RepositoryRoot.Combine("tests", "Dashboard", "Scenes", "contrast.js"), TestContext.Current.CancellationToken);
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync($"{scenes.Address}{scene}/");
        await tab.SeeAsync("#verdict-title", verdict);
        await tab.SeeAsync(place, text);
        await tab.ShootAsync(scene);
        await tab.Page.EvaluateAsync("document.querySelectorAll('.unfold').forEach(b => b.click())");
        Assert.Empty(await tab.Page.EvaluateAsync<string[]>(faint));
        foreach (int width in Widths)
        {
            await tab.Page.SetViewportSizeAsync(width, 900);
            Assert.Equal(width, await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }

        await tab.Page.EmulateMediaAsync(new PageEmulateMediaOptions { ColorScheme = ColorScheme.Dark });
        await tab.ShootAsync($"{scene}-dark");
        Assert.Empty(await tab.Page.EvaluateAsync<string[]>(faint));
        Assert.Equal(0, await tab["#content img, #verdict img"].CountAsync());
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task Every_list_counts_the_items_that_it_does_not_show()
    {
        await using Tab tab = await OpenAsync("crowd");
        await tab.Page.ClickAsync("[data-peer='rpc:provider.example'] .unfold");

        await tab.SeeAsync("#peers-hidden", "3 more, 3 of them banned or blocked");
        await tab.SeeAsync("#blocked-list", "peer 16Ui");
        await tab.SeeAsync("#ranges-hidden:visible", "12 others only in “opsync ranges”");
        await tab.SeeAsync("#jobs-hidden:visible", "4 more");
        await tab.SeeAsync("#past-hidden:visible", "166 more; 53 others only in “opsync incidents”");
        await tab.SeeAsync("[data-peer='rpc:provider.example']", "and 3 older entries");
        await tab.Page.ClickAsync("#jobs-all");
        await tab.SeeAsync("#jobs li:nth-child(10)");
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task Nodes_that_are_paused_for_one_reason_show_their_own_end_times()
    {
        await using Tab tab = await OpenAsync("crowd");

        await tab.SeeAsync("#troubles .statement:has-text('10:00')", "zone-a");
        await tab.SeeAsync("#troubles .statement:has-text('18:00'):not(:has-text('zone-a'))", "zone-c");
    }

    [Fact]
    public async Task Long_node_names_that_differ_in_the_middle_look_different()
    {
        await using Tab tab = await OpenAsync("crowd");
        await tab.SeeAsync("#nodes .name");

        Assert.Equal(3, (await tab["#nodes .name"].AllInnerTextsAsync()).Distinct().Count());
    }

    [Fact]
    public async Task Failing_data_source_shows_its_error_and_the_advice()
    {
        const string row = "[data-peer='rpc:provider.example']";
        await using Tab tab = await OpenAsync("crowd");

        await tab.Page.ClickAsync($"{row} .unfold");

        await tab.SeeAsync(row, "Monthly quota used");
        await tab.SeeAsync($"{row} .facts", "Check the account at the provider.");
    }

    [Theory]
    [InlineData("crowd", "#peers td")]
    [InlineData("picture", "#gateways td")]
    public async Task Every_value_of_a_table_has_a_label_on_a_phone(string scene, string last)
    {
        await using Tab tab = await OpenAsync(scene, width: 390);
        await tab.SeeAsync(last);

        string[] unlabeled = await tab.Page.EvaluateAsync<string[]>(
            """
            () => [...document.querySelectorAll('td:not(:first-child, [data-label=State])')]
              .filter(cell => cell.checkVisibility() && !getComputedStyle(cell, '::before').content.includes(cell.dataset.label))
              .map(cell => cell.dataset.label)
            """);

        Assert.Empty(unlabeled);
        await tab.FitAndShootAsync(scene);
    }

    [Fact]
    public async Task Range_far_below_its_anchor_shows_the_heights_that_it_is_fetching()
    {
        await using Tab tab = await OpenAsync("linking");

        await tab.SeeAsync(".range [role=progressbar][aria-valuenow='24.3']");
        await tab.SeeAsync(".range", "7,800 blocks up to its anchor at block 9,000, which are fetched first: 1,950 stored.");
        await tab.SeeAsync(".strip [title='1,001 – 7,050: being fetched']");
        await tab.ShootAsync("linking");
    }

    [Fact]
    public async Task Open_connection_without_heartbeats_is_shown_as_old_and_without_a_speed()
    {
        Skip.Unless(scenes.Address is not null, "'node' is not installed.");
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.Clock.InstallAsync();
        await tab.Page.GotoAsync($"{scenes.Address}mute/");
        await tab.SeeAsync(".range header", "41.2 blocks/s");

        await tab.Page.Clock.FastForwardAsync(11_000);

        await tab.SeeAsync("#verdict-title", "The gateway sends no updates.");
        await tab.SeeAsync(".range.old .as-of", "as of");
        Assert.DoesNotMatch("blocks/s| left", await tab[".range header"].InnerTextAsync());
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task Nodes_can_be_sorted_and_filtered_and_a_link_reveals_a_filtered_node()
    {
        Skip.Unless(scenes.Address is not null, "'node' is not installed.");
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync($"{scenes.Address}rollout/");
        await tab.SeeAsync("#rollout", "6 of 40 nodes done. op-07 is draining.");
        await tab.SeeAsync("#sources", "10.0.0.8:9545");
        await tab.SeeAsync(".chain .value-axis", "0.5");

        await tab.Page.ClickAsync("[data-sort=version]");
        await tab.Page.ClickAsync("[data-sort=version]");
        await tab.SeeAsync("#nodes tbody", "op-reth 2.10.0");
        await tab.Page.FillAsync("#nodes-filter", "unichain");
        await tab.SeeAsync("#nodes-sum", "8 of 40 nodes");
        await tab.Page.ClickAsync("#troubles a");
        await tab.SeeAsync("#node-base-12:target");
        Assert.Empty(tab.Complaints);
    }

    [Fact]
    public async Task Long_node_list_expands_and_a_problem_links_to_its_node()
    {
        Skip.Unless(scenes.Address is not null, "'node' is not installed.");
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync($"{scenes.Address}forty/");
        await tab.SeeAsync("#nodes tbody:nth-of-type(1)", "base-12");
        Assert.Equal("#node-base-12", await tab["#troubles a"].First.GetAttributeAsync("href"));
        Assert.Equal(12, await tab["#nodes tbody"].CountAsync());

        await tab.Page.ClickAsync("#nodes-all");

        await tab.SeeAsync("#nodes tbody:nth-of-type(40)");
        await tab.Page.ClickAsync("#nodes-all");
        await tab.SeeAsync("#nodes-hidden", "28 more");
        Assert.Empty(tab.Complaints);
    }

    private async Task<Tab> OpenAsync(string scene, int width = 1_400)
    {
        Skip.Unless(scenes.Address is not null, "'node' is not installed.");
        Tab tab = await browser.OpenAsync(width);
        await tab.Page.GotoAsync($"{scenes.Address}{scene}/");
        return tab;
    }
}
