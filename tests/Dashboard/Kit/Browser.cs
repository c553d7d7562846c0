using Microsoft.Playwright;
using OpSync.TestKit;
using Xunit;

[assembly: AssemblyFixture(typeof(OpSync.Dashboard.Kit.Browser))]

namespace OpSync.Dashboard.Kit;

/// <summary>
/// The locally installed Chromium, driven by Playwright. Set PAGE_SCREENSHOTS to a directory to save screenshots there.
/// </summary>
public sealed class Browser : Fixture
{
    /// <summary>Timeout that allows for a loaded machine. It does not affect how long passing tests take.</summary>
    public const float TimeoutMs = 60_000;

    /// <summary>The headless shell comes first, because it opens a tab without building the browser's own interface.</summary>
    private static readonly string[] Names = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    protected override async ValueTask StartAsync()
    {
        if (Names.Select(Skip.FindTool).FirstOrDefault(t => t is not null) is not { } path) return;
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = path,
            Args = ["--disable-dev-shm-usage", "--disable-gpu"],
            ChromiumSandbox = !Environment.IsPrivilegedProcess,   // Chromium does not run as root with the sandbox enabled
        });
    }

    protected override async ValueTask StopAsync()
    {
        if (_browser is not null) await _browser.CloseAsync();
        _playwright?.Dispose();
    }

    /// <summary>Opens a tab in an isolated browser context. Any error that the page logs fails the test at its end.</summary>
    internal async Task<Tab> OpenAsync(int width = 1_400, int height = 900, bool dark = false)
    {
        Skip.Unless(_browser is not null, "No Chromium is installed.");
        IBrowserContext context = await _browser!.NewContextAsync(new BrowserNewContextOptions
        {
            ViewportSize = new ViewportSize { Width = width, Height = height },
            ColorScheme = dark ? ColorScheme.Dark : ColorScheme.Light,
            Locale = "en-US",
            TimezoneId = "UTC",
        });
        context.SetDefaultTimeout(TimeoutMs);
        return new Tab(context, await context.NewPageAsync());
    }
}
