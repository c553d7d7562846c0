using System.Buffers;
using System.IO.Pipelines;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Streaming.Receipts;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Telemetry;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>Streams of one token whose callers do not read. The budget is two pages, and so are eight blocks.</summary>
public sealed class StalledReaderTests : IDisposable
{
    private const int BudgetBytes = 1 << 20;
    private const int BlockBytes = BudgetBytes / 8;

    private static readonly Caller Team = Caller.OfToken("team");
    private static readonly byte[] Wire = new byte[BlockBytes];

    private readonly FakeTime _time = new();
    private readonly CallerMetrics _metrics = new();
    private readonly CallerBudget _budget = new(BudgetBytes, BudgetBytes);
    private readonly LocalStreamDirectory _streams;
    private readonly BlockPages _pages;

    public StalledReaderTests()
    {
        ReloadableOptions<GatewaySettings> settings = new(new GatewaySettings
        {
            Chains = [],
            Limits = new GatewayLimits { BlockBytesMax = BudgetBytes, RequestTimeout = Timeout.InfiniteTimeSpan },
        });
        _streams = new LocalStreamDirectory(settings, _metrics, _time, NullLogger<LocalStreamDirectory>.Instance);
        _pages = new BlockPages(settings, _budget, _metrics, _time);
    }

    public void Dispose() => _metrics.Dispose();

    [Fact]
    public async Task Stalled_readers_give_up_their_pages_for_another_stream_and_stay_connected()
    {
        Connection[] stalled = [.. Enumerable.Range(0, 6).Select(_ => Send(isRead: false))];

        Connection healthy = Send(isRead: true);

        await AdvanceUntilAsync(() => healthy.Sending.IsCompleted);
        await healthy.Sending;
        Assert.Equal(3, healthy.Stream.Describe().Blocks);
        Assert.DoesNotContain(stalled, static c => c.Sending.IsCompleted);
        await AdvanceUntilAsync(() => stalled[0].Stream.Describe().WaitsFor == StreamDelays.Reader);

        ReadResult read = await stalled[0].Pipe.Reader.ReadAsync(TestContext.Current.CancellationToken);
        stalled[0].Pipe.Reader.AdvanceTo(read.Buffer.End);
        await stalled[0].Sending;
        Assert.Equal(2UL, stalled[0].Stream.Describe().Next);
    }

    [Fact]
    public async Task Longest_stalled_readers_are_disconnected_when_their_unread_blocks_exceed_the_limit()
    {
        Connection[] stalled = [.. Enumerable.Range(0, 14).Select(_ => Send(isRead: false))];

        Connection healthy = Send(isRead: true);

        await AdvanceUntilAsync(() => healthy.Sending.IsCompleted && stalled.Count(static c => c.Sending.IsCompleted) >= 4);
        await healthy.Sending;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stalled[0].Sending);
        Assert.False(stalled[^1].Sending.IsCompleted);
        Assert.InRange(_time.Elapsed, StalledReaders.EvictionAge, TimeSpan.MaxValue);
        Assert.InRange(_metrics.Tokens.Of("team").Refusals, 4, 6);
    }

    [Fact]
    public async Task Ended_stream_frees_its_slot_and_its_page_although_its_caller_does_not_read()
    {
        Connection stalled = Send(isRead: false);

        await _streams.EndAsync(stalled.Stream.Id);

        Assert.Equal(0, _streams.Slots.Used);
        await AdvanceUntilAsync(() => _budget.Used == 0);
        Assert.False(stalled.Sending.IsCompleted);
    }

    [Fact]
    public void Reader_of_a_large_record_is_evicted_only_after_it_has_stopped_reading_its_parts()
    {
        StalledReaders readers = new(static () => BlockBytes, _time);
        OpenStream stream = Send(isRead: false).Stream;
        using StalledReaders.Reader reader = readers.TryAdd(stream, Task.CompletedTask, BlockBytes)!;

        _time.Advance(StalledReaders.EvictionAge);
        stream.OnSentPart(1);
        Assert.Null(readers.TryAdd(stream, Task.CompletedTask, BlockBytes));

        _time.Advance(StalledReaders.EvictionAge);
        using StalledReaders.Reader? next = readers.TryAdd(stream, Task.CompletedTask, BlockBytes);
        Assert.True(reader.Evicted.IsCompleted);
    }

    [Fact]
    public void Large_receipts_beyond_the_budget_are_kept_for_a_limited_number_of_streams()
    {
        ReceiptMemory memory = new(new CallerBudget(BlockBytes, BlockBytes), new CallerBudget(1, 1), Team);
        ReceiptsBlockRef block = new(new BlockId(1, default), default);
        Task<ReceiptsPage> call = Task.FromResult(new ReceiptsPage([new byte[BudgetBytes]]));

        using (ReceiptBatch first = new([block], isUrgent: true, call, memory, memory.TryReserveNext(BudgetBytes)!.Value))
        {
            Assert.Null(memory.TryReserveNext(BudgetBytes));

            // A silo of an earlier release ignores the limit.
            using ReceiptBatch second = new([block], isUrgent: true, call, memory, memory.TryReserveNext(0)!.Value);
            Assert.NotNull(first.Find(block));
            Assert.Null(second.Find(block));
            Assert.Equal(ReceiptsFault.Unavailable, second.Failure?.Fault);
        }

        Assert.Equal(0, memory.LargeLists.Used);
    }

    private static ServedPage ReadPage() =>
        new([.. Enumerable.Range(1, 3).Select(static n => new ServedBlock(new((ulong)n, default), default, 0, Wire, null))]);

    /// <summary>Starts to send a page of three blocks.</summary>
    private Connection Send(bool isRead)
    {
        Pipe pipe = new(new PipeOptions(
            pauseWriterThreshold: isRead ? BudgetBytes : 2, resumeWriterThreshold: 1, useSynchronizationContext: false));
        Assert.Null(_streams.Slots.TryEnter(Team));
        OpenStream stream = _streams.Add(
            Team, new GatewayChain("samples", TestChain.Right.Spec), 1, null, isDownload: false, () => pipe.Reader.Complete());
        Task sending = _pages.SendAsync(
            stream, pipe.Writer, PageSize.Smallest, static _ => Task.FromResult(ReadPage()), Write, CancellationToken.None);
        return new Connection(stream, pipe, sending);

        bool Write(ServedBlock block)
        {
            pipe.Writer.Write(block.Wire.Span);
            return true;
        }
    }

    private async Task AdvanceUntilAsync(Func<bool> isSo) => await TestTime.UntilAsync(
        () =>
        {
            _time.Advance(BlockPages.HoldTime);
            return Task.FromResult(isSo());
        },
        static result => result);

    private sealed record Connection(OpenStream Stream, Pipe Pipe, Task Sending);
}
