using OpSync.Sync.Receipts;

namespace OpSync.Sync.Tests.Receipts;

public sealed class ReceiptDownloadTests
{
    private const int ListBytes = 100;

    private static readonly ReceiptSource Pruned = new(new PeerKey("rpc:pruned"), SourceCondition.Healthy);
    private static readonly ReceiptSource Other = new(new PeerKey("rpc:other"), SourceCondition.Healthy);
    private static readonly ReceiptSource Down = Other with { Condition = SourceCondition.Unavailable };
    private static readonly ReceiptReply NotFound = new(FetchOutcome.NotFound, []);
    private static readonly ReceiptReply Oversized = new(FetchOutcome.Failed, []) { IsOversized = true };

    private readonly List<ReceiptStep.Request> _requests = [];
    private Func<ReceiptStep.Request, ReceiptReply> _other = Deny;
    private TimeSpan _now;

    [Fact]
    public void Receipts_are_denied_if_every_source_has_passed_the_height_and_lacks_them() => Assert.Equal(
        new ReceiptStep.End(ReceiptsFault.Denied, "rpc:pruned does not have the receipts; rpc:other does not have the receipts"),
        Run([Pruned, Other]));

    [Theory]
    [InlineData(FetchOutcome.NotFound)]
    [InlineData(FetchOutcome.NotAsked)]
    [InlineData(FetchOutcome.Failed)]
    [InlineData(FetchOutcome.Timeout)]
    [InlineData(FetchOutcome.RateLimited)]
    [InlineData(FetchOutcome.OurFault)]
    [InlineData(FetchOutcome.Unsupported)]
    public void Receipts_are_not_denied_while_one_source_fails_without_a_denial(FetchOutcome outcome)
    {
        _other = _ => new ReceiptReply(outcome, []) { RetryAfter = TimeSpan.FromMinutes(1) };

        ReceiptStep.End end = Run([Pruned, Other]);

        Assert.Equal(ReceiptsFault.Unavailable, end.Fault);
        Assert.Contains("rpc:other", end.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Receipts_are_not_denied_while_a_configured_source_is_unavailable() => Assert.Equal(
        new ReceiptStep.End(ReceiptsFault.Unavailable, "rpc:other is unavailable; rpc:pruned does not have the receipts"),
        Run([Pruned, Down]));

    [Fact]
    public void Download_without_available_sources_ends_immediately_and_reports_whether_any_is_configured()
    {
        Assert.Equal(ReceiptsFault.NoSource, Run([], isNew: true).Fault);
        Assert.Equal(ReceiptsFault.Unavailable, Run([Down], isNew: true).Fault);
        Assert.Equal(TimeSpan.Zero, _now);
    }

    [Fact]
    public void Source_that_serves_the_block_when_it_is_requested_alone_is_asked_for_the_rest()
    {
        _other = request => _requests.Exists(static r => r.ChecksHead) ? Serve(request) : NotFound;

        Assert.Equal(new ReceiptStep.End(), Run([Pruned, Other]));
        Assert.Equal([1, 2], _requests[^1].Places);
    }

    [Fact]
    public void Block_that_timed_out_is_requested_alone_with_a_longer_timeout()
    {
        _other = static request => request is { Places.Length: 1, TimeLimit.TotalSeconds: >= 10 }
            ? Serve(request)
            : new ReceiptReply(FetchOutcome.Timeout, []);

        Assert.Equal(new ReceiptStep.End(), Run([Other]));
    }

    [Fact]
    public void Oversized_response_is_conclusive_only_if_no_other_source_may_serve_the_receipts()
    {
        _other = static _ => Oversized;

        Assert.Equal(ReceiptsFault.TooLarge, Run([Pruned, Other]).Fault);
        Assert.Equal(ReceiptsFault.Unavailable, Run([Other, Pruned with { Condition = SourceCondition.Unavailable }]).Fault);
    }

    [Theory]
    [InlineData(nameof(SourceCondition.Failing))]
    [InlineData(nameof(SourceCondition.Resting))]
    public void Source_that_is_not_healthy_is_asked_after_the_others(string condition)
    {
        _other = Serve;

        Assert.Equal(new ReceiptStep.End(), Run([Other with { Condition = Enum.Parse<SourceCondition>(condition) }, Pruned]));
        Assert.Equal([Pruned.Key, Other.Key], _requests.Select(static r => r.Source));
    }

    [Fact]
    public void Source_at_its_limit_is_asked_again_after_its_delay()
    {
        TimeSpan delay = TimeSpan.FromSeconds(3);
        _other = request => _now < delay ? new ReceiptReply(FetchOutcome.RateLimited, []) { RetryAfter = delay } : Serve(request);

        Assert.Equal(new ReceiptStep.End(), Run([Other]));
        Assert.Equal((2, delay), (_requests.Count, _now));
    }

    [Fact]
    public void New_block_is_requested_again_while_the_source_may_be_executing_it()
    {
        _other = request => _now < TimeSpan.FromSeconds(1) ? NotFound : Serve(request);

        Assert.Equal(new ReceiptStep.End(), Run([Other], isNew: true));
        Assert.InRange(_now.TotalSeconds, 1, 2);
    }

    [Fact]
    public void Each_request_has_the_remaining_bytes_as_its_limit_and_none_follows_the_last_of_them()
    {
        _other = static _ => new ReceiptReply(FetchOutcome.Good, [ListBytes]);

        Assert.Equal(new ReceiptStep.End(), Run([Other], bytesMax: 150));
        Assert.Equal([150, 50], _requests.Select(static r => r.BytesMax));
    }

    private static ReceiptReply Deny(ReceiptStep.Request request) => NotFound with { IsDenial = request.ChecksHead };

    private static ReceiptReply Serve(ReceiptStep.Request request) =>
        new(FetchOutcome.Good, [.. request.Places.Select(static _ => ListBytes)]);

    private ReceiptStep.End Run(ReceiptSource[] sources, bool isNew = false, long bytesMax = long.MaxValue)
    {
        ReceiptDownload download = new(count: 3, isNew, isForStream: true, bytesMax);
        while (true)
        {
            Assert.InRange(_requests.Count, 0, 100);
            switch (download.Next(sources, _now))
            {
                case ReceiptStep.End end:
                    return end;
                case ReceiptStep.Wait wait:
                    _now += wait.Delay;
                    break;
                case ReceiptStep.Request request:
                    _requests.Add(request);
                    download.OnReply(request, request.Source == Pruned.Key ? Deny(request) : _other(request));
                    break;
            }
        }
    }
}
