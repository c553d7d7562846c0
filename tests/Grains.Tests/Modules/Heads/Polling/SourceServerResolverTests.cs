using System.Net;
using OpSync.Modules.Heads.Polling;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Polling;

/// <summary>Only a source's first poll, or one after a failure, waits for DNS.</summary>
public sealed class SourceServerResolverTests
{
    private readonly FakeTime _time = new();
    private readonly SourceServerResolver _resolver;
    private TaskCompletionSource<IPAddress[]> _response = new();
    private int _lookups;

    public SourceServerResolverTests() => _resolver = new(new Uri("http://source.example:9545/"), _time, (_, _) =>
    {
        _lookups++;
        return _response.Task;
    });

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Lookup_without_a_response_delays_only_the_first_poll()
    {
        Task first = _resolver.RefreshAsync(isReconnecting: false, Token);
        Assert.False(first.IsCompleted);
        _time.Advance(TimeSpan.FromMinutes(1));
        await first;

        Assert.True(_resolver.RefreshAsync(isReconnecting: true, Token).IsCompletedSuccessfully);
        Assert.Equal(1, _lookups);
    }

    [Fact]
    public async Task Failed_lookup_is_repeated_later_and_in_the_background()
    {
        await FailFirstLookupAsync();
        Assert.True(_resolver.RefreshAsync(isReconnecting: false, Token).IsCompletedSuccessfully);
        Assert.Equal(1, _lookups);

        _time.Advance(TimeSpan.FromSeconds(10));

        Assert.True(_resolver.RefreshAsync(isReconnecting: false, Token).IsCompletedSuccessfully);
        Assert.Equal(2, _lookups);
    }

    [Fact]
    public async Task Name_that_appears_after_a_failed_poll_is_resolved_before_the_next_poll()
    {
        await FailFirstLookupAsync();

        Task refresh = _resolver.RefreshAsync(isReconnecting: true, Token);
        Assert.False(refresh.IsCompleted);
        _response.SetResult([IPAddress.Parse("10.0.0.7")]);
        await refresh;

        Assert.Equal("10.0.0.7:9545/", _resolver.Server);
    }

    private async Task FailFirstLookupAsync()
    {
        _response.SetResult([]);
        await _resolver.RefreshAsync(isReconnecting: false, Token);
        _response = new();
    }
}
