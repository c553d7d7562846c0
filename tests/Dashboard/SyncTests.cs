using Microsoft.Playwright;
using OpSync.Dashboard.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Dashboard;

/// <summary>An operator's first session with the dashboard: adding peers, a range and a malicious peer.</summary>
[Full(Part.Dashboard)]
public sealed class SyncTests(Browser browser, DemoChain demo)
{
    /// <summary>Blocks per second requested from one peer, slow enough to observe a range in progress.</summary>
    private const string PeerRate = "15";

    [Fact]
    public async Task Ranges_posted_on_the_dashboard_complete_despite_a_malicious_peer()
    {
        using TempDirectory temp = new();
        Task<Server>[] starting = [demo.StartHonestAsync(), demo.StartHonestAsync(), demo.StartLyingAsync()];
        await using Service service = await demo.StartServiceAsync(temp["data"], arguments: ["--p2p-peer-rate", PeerRate]);
        await using Tab tab = await browser.OpenAsync();
        await tab.Page.GotoAsync(service.Address);

        await tab.SeeAsync("#nodes-empty");
        await tab.SeeNotAsync("#ranges-title");
        await tab.SeeAsync("#peers-empty", "No peer yet");
        await tab.SeeAsync("#link-text", "connected");
        await tab.ShootAsync("empty");

        Server[] servers = await Task.WhenAll(starting);
        foreach (Server server in servers[..2])
        {
            await tab.AddPeerAsync(server.Address);
            await tab.SeeAsync($"[data-peer='{server.PeerId}'] .chip", "ok");
        }

        // The rate is shown only while the range runs, so the page records it in case the steps below take longer.
        await tab.Page.EvaluateAsync("""
            () => new MutationObserver(() => {
              window.hasShownRate ||= document.querySelector('.range header')?.textContent.includes('blocks/s');
            }).observe(document.body, { subtree: true, childList: true, characterData: true })
            """);
        ulong middle = demo.Last - 399;
        await tab.PostRangeAsync(middle, demo.Last, demo.Last, demo.LastHash);
        await tab.SeeNotAsync("#action-dialog");
        ILocator range = tab[".range"].First;
        await tab.SeeAsync(".range .name", $"{middle:N0} – {demo.Last:N0}");
        await tab.WatchShiftsAsync();
        await Assertions.Expect(range.Locator("[role=progressbar]")).Not.ToHaveAttributeAsync(
            "aria-valuenow", "0", new LocatorAssertionsToHaveAttributeOptions { Timeout = Browser.TimeoutMs });
        await tab.Page.WaitForFunctionAsync("() => window.hasShownRate");
        await tab.ShootAsync("running");
        await tab.SeeAsync(".range .chip", "complete");
        await tab.SeeAsync("#past", "ended: complete");
        await tab.SeeAsync(".chain .whole", "400 blocks without a gap");
        Assert.InRange(await tab.ShiftsAsync(), 0, 0.05);
        await tab.ShootAsync("complete");

        Server malicious = servers[2];
        await tab.AddPeerAsync(malicious.Address);
        await tab.SeeAsync($"[data-peer='{malicious.PeerId}']");

        // This leaves a gap between the two ranges, which one click fills.
        await tab.PostRangeAsync(demo.First, middle - 101, null, await demo.HashAsync(middle - 101));
        await tab.SeeAsync(".chain .whole", "100 of 800 blocks are missing.");
        await tab.Page.ClickAsync(".chain > .unfold");
        await tab.SeeAsync(".gaps", $"{middle - 100:N0} – {middle - 1:N0}");
        await tab.ShootAsync("gap");
        await tab.Page.ClickAsync(".gaps li:first-child button");
        await tab.SeeAsync(".chain .whole", $"{DemoChain.Blocks:N0} blocks without a gap");
        await tab.ShootAsync("filled");

        await tab.FillAsync("anchor", ("number", $"{middle}"), ("hash", await demo.HashAsync(middle)));
        await tab.SendAsync();
        await tab.SeeAsync("#result", $"Block {middle:N0} is trusted.");
        await tab.SeeAsync(".chain .facts", $"{middle:N0} (0x");
        await ShootOthersAsync(service, malicious);
        Assert.Empty(tab.Complaints);
    }

    /// <summary>Repeats the screenshots in dark mode and at phone size, and checks for horizontal overflow.</summary>
    private async Task ShootOthersAsync(Service service, Server malicious)
    {
        await using Tab dark = await browser.OpenAsync(dark: true);
        await dark.Page.GotoAsync(service.Address);
        await dark.SeeAsync($"[data-peer='{malicious.PeerId}']");
        await dark.ShootAsync("dark");

        await using Tab phone = await browser.OpenAsync(390, 844);
        await phone.Page.GotoAsync(service.Address);
        await phone.SeeAsync($"[data-peer='{malicious.PeerId}']");
        await phone.ShootAsync("phone");
        await phone.Page.ClickAsync($"[data-peer='{malicious.PeerId}'] .unfold");
        foreach (int width in (int[])[320, 390, 600, 737, 960, 1_400])
        {
            await phone.Page.SetViewportSizeAsync(width, 900);
            Assert.Equal(width, await phone.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }
        Assert.Empty(dark.Complaints.Concat(phone.Complaints));
    }
}
