using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace OpSync.Dashboard.Kit;

/// <summary>A tab of the browser, and what its page complained of.</summary>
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
            // A request that was refused or found nobody is logged by the browser itself; the tests make them on purpose.
            if (message.Type is "error" or "warning"
                && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
                _complaints.Enqueue(message.Text);
        };
    }

    public IPage Page { get; }

    /// <summary>What the page said of itself: script errors, and what its content policy refused.</summary>
    public IEnumerable<string> Complaints => _complaints;

    public ILocator this[string selector] => Page.Locator(selector);

    public async Task SeeAsync(string selector, string text) =>
        await Assertions.Expect(Page.Locator(selector).First).ToContainTextAsync(
            text, new LocatorAssertionsToContainTextOptions { Timeout = Browser.PatienceMs });

    public async Task SeeAsync(string selector) => await Assertions.Expect(Page.Locator(selector).First).ToBeVisibleAsync(
        new LocatorAssertionsToBeVisibleOptions { Timeout = Browser.PatienceMs });

    public async Task SeeNotAsync(string selector) => await Assertions.Expect(Page.Locator(selector).First).ToBeHiddenAsync(
        new LocatorAssertionsToBeHiddenOptions { Timeout = Browser.PatienceMs });

    /// <summary>Opens a form and fills its fields, by their names.</summary>
    public async Task FillAsync(string wish, params (string Name, string? Value)[] fields)
    {
        await Page.ClickAsync("#open-add");
        await Page.ClickAsync($"[data-choose={wish}]");
        foreach ((string name, string? value) in fields)
        {
            ILocator field = Page.Locator($"#w-{name}");
            if (await field.EvaluateAsync<bool>("f => f.tagName === 'SELECT'")) await field.SelectOptionAsync(value!);
            else await field.FillAsync(value ?? "");
        }
    }

    /// <summary>Sends the form that is open.</summary>
    public Task SendAsync() => Page.ClickAsync("#wish-form button.primary");

    /// <summary>Another tab beside it, in the same browser: both are seen, and share its connections.</summary>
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
        await SeeNotAsync("#wish-dialog");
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

    /// <summary>Says yes to the question that a click brought up.</summary>
    public async Task AgreeAsync()
    {
        await Page.ClickAsync("#ask-yes");
        await SeeNotAsync("#ask-dialog");
    }

    /// <summary>Begins to add up how far things jump without anybody's doing (W3C Layout Instability).</summary>
    public Task WatchShiftsAsync() => Page.EvaluateAsync(
        """
        () => {
          window.shifts = 0;
          new PerformanceObserver(list => { for (const e of list.getEntries()) if (!e.hadRecentInput) window.shifts += e.value; }).observe({ type: 'layout-shift' });
        }
        """);

    /// <summary>The sum so far; 0.1 is what the measure's authors call good.</summary>
    public Task<double> ShiftsAsync() => Page.EvaluateAsync<double>("window.shifts");

    /// <summary>A picture of the whole page, for whoever wants to look.</summary>
    public async Task ShootAsync(string name)
    {
        if (Environment.GetEnvironmentVariable("PAGE_SCREENSHOTS") is not { Length: > 0 } directory) return;
        await Page.EvaluateAsync("scrollTo(0, 0)");
        await Page.ScreenshotAsync(new PageScreenshotOptions { Path = Path.Combine(directory, name + ".png"), FullPage = true });
    }

    public async ValueTask DisposeAsync() => await _context.CloseAsync();
}
