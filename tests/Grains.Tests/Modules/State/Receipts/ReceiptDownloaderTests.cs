using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Modules.State.Receipts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.State.Receipts;

/// <summary>The clock is frozen, so any wait would hang a test.</summary>
public sealed class ReceiptDownloaderTests
{
    private static readonly PeerKey Pruned = new("rpc:pruned");
    private static readonly PeerKey Other = new("rpc:other");
    private static readonly PeerResponse NotFound = new(FetchOutcome.NotFound);

    private readonly ReceiptBatchSizer _sizer = new();
    private readonly List<GetReceiptsRequest> _requests = [];
    private Func<GetReceiptsRequest, PeerResponse> _other = Deny;

    [Fact]
    public async Task Receipts_are_denied_if_every_source_has_passed_the_height_and_lacks_them()
    {
        ReceiptsPage page = await RunAsync(new([Pruned, Other], []));
        Assert.Equal(ReceiptsFault.Denied, page.Fault);
        Assert.Equal("rpc:pruned does not have the receipts; rpc:other does not have the receipts", page.Problem);
    }

    [Theory]
    [InlineData(FetchOutcome.NotFound)]
    [InlineData(FetchOutcome.NotAsked)]
    [InlineData(FetchOutcome.Failed)]
    [InlineData(FetchOutcome.Timeout)]
    [InlineData(FetchOutcome.RateLimited)]
    [InlineData(FetchOutcome.OurFault)]
    [InlineData(FetchOutcome.Unsupported)]
    public async Task Receipts_are_not_denied_while_one_source_fails_without_a_denial(FetchOutcome outcome)
    {
        _other = _ => new PeerResponse(outcome, RetryAfter: TimeSpan.FromMinutes(1));
        ReceiptsPage page = await RunAsync(new([Pruned, Other], []));
        Assert.Equal(ReceiptsFault.Unavailable, page.Fault);
        Assert.Contains("rpc:other", page.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Receipts_are_not_denied_while_a_configured_source_is_unavailable()
    {
        ReceiptsPage page = await RunAsync(new([Pruned], [Other]));
        Assert.Equal(ReceiptsFault.Unavailable, page.Fault);
        Assert.StartsWith("rpc:other is unavailable", page.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Download_without_available_sources_returns_immediately_and_reports_whether_any_is_configured()
    {
        Assert.Equal(ReceiptsFault.NoSource, (await RunAsync(new([], []), isNew: true)).Fault);
        Assert.Equal(ReceiptsFault.Unavailable, (await RunAsync(new([], [Other]), isNew: true)).Fault);
    }

    [Fact]
    public async Task Source_that_passes_the_height_during_the_download_serves_the_receipts()
    {
        _other = static request => request.ChecksHead ? Serve(request, [1]) : NotFound;
        ReceiptsPage page = await RunAsync(new([Pruned, Other], []));
        Assert.Equal(ReceiptsFault.None, page.Fault);
        Assert.NotNull(page.Lists[0]);
    }

    [Fact]
    public async Task Block_that_timed_out_is_requested_alone_with_a_longer_timeout()
    {
        _other = static request => request is { Blocks.Length: 1, TimeLimit.TotalSeconds: >= 10 }
            ? Serve(request, [1])
            : new PeerResponse(FetchOutcome.Timeout);
        ReceiptsPage page = await RunAsync(new([Other], []));
        Assert.Equal(ReceiptsFault.None, page.Fault);
        Assert.NotNull(page.Lists[0]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Receipts_beyond_either_size_limit_are_too_large(bool isJson)
    {
        _other = request => isJson
            ? new PeerResponse(FetchOutcome.Failed, new OversizedReceipts())
            : Serve(request, new byte[GetReceiptsRequest.ListBytesMax + 1]);
        ReceiptsPage page = await RunAsync(new([Pruned, Other], []), count: 1);
        Assert.Equal(ReceiptsFault.TooLarge, page.Fault);
        Assert.Contains("64 MiB as JSON, or 16 MiB", page.Problem, StringComparison.Ordinal);
        Assert.Null(page.Lists[0]);
    }

    [Fact]
    public async Task Oversized_response_is_not_conclusive_while_another_source_is_unavailable()
    {
        _other = static _ => new PeerResponse(FetchOutcome.Failed, new OversizedReceipts());
        Assert.Equal(ReceiptsFault.Unavailable, (await RunAsync(new([Other], [Pruned]))).Fault);
    }

    [Theory]
    [InlineData(7, 128)]
    [InlineData(1_000, 3)]
    public async Task Number_of_blocks_per_request_follows_the_size_of_their_receipts(int transactions, int expected)
    {
        byte[] list = ReceiptList.Write([.. Enumerable.Repeat(new Receipt(2, true, 21_000, default), transactions)]);
        _other = request => Serve(request, list);
        await RunAsync(new([Other], []), count: 128);
        _requests.Clear();

        Assert.All((await RunAsync(new([Other], []), count: 128)).Lists, Assert.NotNull);
        Assert.Equal(expected, _requests[0].Blocks.Length);
    }

    private static PeerResponse Deny(GetReceiptsRequest request) => request.WithDenial(NotFound, head: 1_000);

    private static PeerResponse Serve(GetReceiptsRequest request, byte[] list) =>
        new(FetchOutcome.Good, new ReceiptsResponse([.. request.Blocks.Select(_ => list)]));

    private Task<ReceiptsPage> RunAsync(ReceiptSources sources, bool isNew = false, int count = 3)
    {
        ReceiptsBlockRef[] blocks =
            [.. Enumerable.Range(1, count).Select(static n => new ReceiptsBlockRef(new BlockId((ulong)n, default), default))];
        ReceiptDownloader downloader = new(
            new ReceiptDownload(blocks, isNew, IsForStream: true), _sizer, ReceiptProvider.PageBytes, SendAsync, new FakeTime());
        return downloader.RunAsync(() => Task.FromResult(sources)).WaitAsync(TestTime.Max, TestContext.Current.CancellationToken);
    }

    private Task<PeerResponse> SendAsync(PeerKey source, GetReceiptsRequest request)
    {
        _requests.Add(request);
        return Task.FromResult(source == Pruned ? Deny(request) : _other(request));
    }
}
