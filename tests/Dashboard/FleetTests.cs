using OpSync.Codec.OpStack;
using OpSync.Dashboard.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Dashboard;

/// <summary>A running fleet: a sequencer, a service that follows it, and clients that fail and recover.</summary>
[Full(Part.Dashboard)]
public sealed class FleetTests(Browser browser)
{
    [Fact]
    public async Task Unresponsive_client_is_shown_first_and_stays_in_the_history_after_recovery()
    {
        using TempDirectory temp = new();
        await using Sequencer sequencer = await Sequencer.StartAsync(temp.Path);
        byte[] rollup = await File.ReadAllBytesAsync(sequencer.Rollup, TestContext.Current.CancellationToken);
        Assert.True(RollupConfig.TryRead(rollup, out ChainSpec? chain, out string? error), error);
        await using ScriptedEngine first = new(chain), second = new(chain);
        await using Service service = await sequencer.FollowAsync(temp["data"]);
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(service.Address);
        foreach ((string name, ScriptedEngine engine) in ((string, ScriptedEngine)[])[("first", first), ("second", second)])
        {
            string secret = Convert.ToHexString(engine.JwtSecret);
            await tab.FillAsync("node", ("name", name), ("url", $"{engine.Url}"), ("jwtSecret", secret));
            await tab.SendAsync();
            await tab.SeeAsync($"[data-node={name}] .chip", "at the tip");
        }

        await tab.SeeAsync("#verdict-title", "Healthy.");
        await tab.SeeAsync("#verdict-more", "All 2 nodes are at the tip.");
        await tab.SeeAsync("[data-node=second] .day[aria-label^='Lag of second']");
        await tab.ShootAsync("fleet");

        second.IsUp = false;
        await tab.SeeAsync("#verdict-title", "Unhealthy: 1 problem.");
        await tab.SeeAsync("#troubles a", "second");
        await tab.SeeAsync("#nodes tbody:nth-of-type(1) .name", "second");
        await tab.ShootAsync("fleet-down");

        second.IsUp = true;
        await tab.SeeAsync("#verdict-title", "Healthy.");
        await tab.SeeAsync("[data-node=second]", "ago, for");
        await tab.SeeAsync("#past", "second");
        await tab.ShootAsync("fleet-back");
        Assert.Empty(tab.Complaints);
    }
}
