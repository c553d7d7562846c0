using System.Collections.Concurrent;
using Microsoft.Playwright;
using Xunit;

namespace OpSync.Dashboard.Kit;

/// <summary>A browser tab and the errors that its page logged.</summary>
internal sealed class Tab : IAsyncDisposable
{
    private readonly IBrowserContext _context;
    private readonly ConcurrentQueue<string> _complaints = [];

    public Tab(IBrowserContext context, IPage page)
    {
        _context = context;
        Page = page;
        page.PageError += (_, error) => _complaints.Enqueue(error);
        page.Console += (_, message) =>
        {
            // The browser itself logs rejected and unreachable requests, which the tests cause deliberately.
            if (message.Type is "error" or "warning"
                && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
                _complaints.Enqueue(message.Text);
        };
    }

    public IPage Page { get; }

    /// <summary>Errors logged by the page: script errors and content security policy violations.</summary>
    public IEnumerable<string> Complaints => _complaints;

    public ILocator this[string selector] => Page.Locator(selector);

    public async Task SeeAsync(string selector, string text) =>
        await Assertions.Expect(Page.Locator(selector).First).ToContainTextAsync(
            text, new LocatorAssertionsToContainTextOptions { Timeout = Browser.TimeoutMs });

    public async Task SeeAsync(string selector) => await Assertions.Expect(Page.Locator(selector).First).ToBeVisibleAsync(
        new LocatorAssertionsToBeVisibleOptions { Timeout = Browser.TimeoutMs });

    public async Task SeeNotAsync(string selector) => await Assertions.Expect(Page.Locator(selector).First).ToBeHiddenAsync(
        new LocatorAssertionsToBeHiddenOptions { Timeout = Browser.TimeoutMs });

    /// <summary>Opens a form and fills its fields, by their names.</summary>
    public async Task FillAsync(string form, params (string Name, string? Value)[] fields)
    {
        await Page.ClickAsync("#open-add");
        await Page.ClickAsync($"[data-choose={form}]");
        foreach ((string name, string? value) in fields)
        {
            ILocator field = Page.Locator($"#w-{name}");
            if (await field.EvaluateAsync<bool>("f => f.tagName === 'SELECT'")) await field.SelectOptionAsync(value!);
            else await field.FillAsync(value ?? "");
        }
    }

    /// <summary>Submits the open form.</summary>
    public Task SendAsync() => Page.ClickAsync("#action-form button.primary");

    /// <summary>Opens another tab in the same browser context. Both are visible and share its connections.</summary>
    public async Task<Tab> OpenAnotherAsync() => new(_context, await _context.NewPageAsync());

    /// <summary>Posts a range.</summary>
    public async Task PostRangeAsync(ulong first, ulong last, ulong? number, string? hash)
    {
        await FillAsync("range", ("first", $"{first}"), ("last", $"{last}"), ("number", $"{number}"), ("hash", hash));
        await SendAsync();
    }

    /// <summary>Adds a peer.</summary>
    public async Task AddPeerAsync(string address)
    {
        await FillAsync("peer", ("address", address));
        await SendAsync();
        await SeeNotAsync("#action-dialog");
    }

    /// <summary>Removes a peer.</summary>
    public async Task RemovePeerAsync(object id)
    {
        string peer = $"[data-peer='{id}']";
        await Page.ClickAsync($"{peer} .unfold");
        await Page.ClickAsync($"{peer} button:has-text('Remove')");
        await AgreeAsync();
        await SeeNotAsync(peer);
    }

    /// <summary>Accepts the confirmation dialog.</summary>
    public async Task AgreeAsync()
    {
        await Page.ClickAsync("#ask-yes");
        await SeeNotAsync("#ask-dialog");
    }

    /// <summary>Starts accumulating layout shifts not caused by user input (W3C Layout Instability).</summary>
    public Task WatchShiftsAsync() => Page.EvaluateAsync(
        """
        () => {
          window.shifts = 0;
          new PerformanceObserver(list => { for (const e of list.getEntries()) if (!e.hadRecentInput) window.shifts += e.value; }).observe({ type: 'layout-shift' });
        }
        """);

    /// <summary>The cumulative layout shift so far. Up to 0.1 is rated good.</summary>
    public Task<double> ShiftsAsync() => Page.EvaluateAsync<double>("window.shifts");

    /// <summary>Saves a full-page screenshot for manual review.</summary>
    public async Task ShootAsync(string name)
    {
        if (Environment.GetEnvironmentVariable("PAGE_SCREENSHOTS") is not { Length: > 0 } directory) return;
        await Page.EvaluateAsync("scrollTo(0, 0)");
        PageScreenshotOptions options = new() { Path = Path.Combine(directory, name + ".png"), FullPage = true };

        // A page that grows during the capture is cut off.
        for (int attempt = 0; attempt < 3; attempt++)
        {
            int height = await Page.EvaluateAsync<int>("document.documentElement.scrollHeight");
            await Page.ScreenshotAsync(options);
            if (height == await Page.EvaluateAsync<int>("document.documentElement.scrollHeight")) return;
        }
    }

    /// <summary>Checks that the page fits a phone and a desktop, and saves a screenshot of each.</summary>
    public async Task FitAndShootAsync(string name)
    {
        foreach (int width in (int[])[390, 1_280])
        {
            await Page.SetViewportSizeAsync(width, 900);
            await ShootAsync($"{name}-{width}");
            Assert.Equal(width, await Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }
    }

    public async ValueTask DisposeAsync() => await _context.CloseAsync();
}
