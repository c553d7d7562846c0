using OpSync.Dashboard.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Dashboard;

/// <summary>A page that stays open during an outage of a cluster agrees with one that is opened during it.</summary>
[Full(Part.Dashboard)]
public sealed class OutageTests(Browser browser)
{
    /// <summary>What a page claims: its headline, the state of each row that is shown as current, and its sections.</summary>
    private const string Claims = """
        () => [
          document.getElementById('verdict').dataset.tone,
          document.getElementById('verdict-title').textContent.replace(/[0-9]/g, ''),
          ...[...document.querySelectorAll('.chain, .range, #silos tbody, #peers tbody, #nodes tbody')]
            .filter(row => !row.classList.contains('old'))
            .map(row => `${row.querySelector('h3, .name').textContent}: ${row.querySelector('.chip').textContent}`),
          [...document.querySelectorAll('section:not([hidden]) > .title h2')].map(title => title.textContent).join(),
          /blocks\/s| left/.test(document.getElementById('ranges').innerText) ? 'speed' : 'no speed',
        ].join('\n')
        """;

    /// <summary>The three outages share one cluster, because its start takes longer than each of them.</summary>
    [Fact]
    public async Task Open_and_new_page_agree_while_the_database_is_down_a_silo_hangs_and_all_silos_are_dead()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using Tab open = await browser.OpenAsync();
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        await using Deployment cluster = await Deployment.StartAsync(postgres, new SampleBlocks(5_000), peers: 2, silos: 2);
        foreach (RecordingPeer peer in cluster.Peers) peer.Latency = TimeSpan.FromSeconds(1);
        await cluster.PostAsync();
        await open.Page.GotoAsync($"http://127.0.0.1:{cluster.HttpPort}/");
        await SeeProgressAsync(open);
        await open.SeeAsync("#gateways", $"127.0.0.1:{cluster.HttpPort}");
        await open.FitAndShootAsync("outage-none");

        await postgres.StopAsync();
        await open.SeeAsync("#verdict", "database");
        await CompareAsync(open, "outage-database", static claims =>
            claims.StartsWith("bad\n", StringComparison.Ordinal) && claims.EndsWith("no speed", StringComparison.Ordinal));
        await postgres.StartAgainAsync();
        await SeeProgressAsync(open);

        await cluster.Silos[0].FreezeAsync();
        await open.SeeAsync("#verdict:is([data-tone=warn], [data-tone=bad])");
        await open.FitAndShootAsync("outage-hang-early-open");
        await CompareAsync(open, "outage-hang", static claims =>
            claims.Contains("silo-1: active", StringComparison.Ordinal)
            && !claims.Contains("silo-0: active", StringComparison.Ordinal));

        await Task.WhenAll(cluster.Silos.Select(static silo => silo.KillAsync()));
        await open.SeeAsync("#verdict-title", "No silo has responded since");
        await CompareAsync(open, "outage-silos", static claims => claims.Split('\n') is ["bad", _, _, "no speed"]);
        await open.SeeAsync(".range.old .name", "1 – 5,000");
        await open.SeeAsync("#silos .old .as-of", "as of");
        Assert.Empty(open.Complaints);
    }

    private static async Task SeeProgressAsync(Tab tab)
    {
        await tab.SeeAsync(".range:not(.old) header", "blocks/s");
        await tab.SeeAsync("#verdict:is([data-tone=good], [data-tone=busy])");
    }

    /// <summary>Opens another page, and waits until both pages make the same, expected claims.</summary>
    private async Task CompareAsync(Tab open, string name, Func<string, bool> isExpected)
    {
        await using Tab later = await browser.OpenAsync();
        await later.Page.GotoAsync(open.Page.Url);
        await TestTime.UntilAsync(
            async () => (Open: await ClaimsOfAsync(open), Later: await ClaimsOfAsync(later)),
            claims => claims.Open == claims.Later && isExpected(claims.Open),
            static claims => $"The open page shows:\n{claims.Open}\nThe new page shows:\n{claims.Later}");
        await Task.WhenAll(open.FitAndShootAsync($"{name}-open"), later.FitAndShootAsync($"{name}-new"));
        Assert.Empty(later.Complaints);
    }

    private static Task<string> ClaimsOfAsync(Tab tab) => tab.Page.EvaluateAsync<string>(Claims);
}
