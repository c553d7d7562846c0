using OpSync.Codec.Primitives;
using OpSync.Gateway.Following;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Consecutive pages of a stream that may not fetch, on a chain that is not followed.</summary>
public sealed class StreamPageTests
{
    private const int PageLength = 16;
    private const ulong Top = 600;

    private readonly GrainWorld _world = Start();
    private readonly StreamCursor _cursor;

    /// <summary>Stores one run, and reads its first page.</summary>
    public StreamPageTests()
    {
        _world.Store().Import(1, Top, TrustRank.Signed);
        ChainStreamQuery query = new(Chain.Id, Id(0), From: 1, To: null, Parent: null, HeadTag.Unsafe);
        IGrainFactory grains = _world.Grains;
        TimeProvider time = _world.Time;
        PayloadSource payloads = new(new GrainPayloadReader(grains), new Outages(time), time);
        ChainFollower follower = new(Chain.Id, grains, payloads, time);
        ChunkFetcher fetcher = new(query, "stream", follower, grains, time);
        _cursor = new StreamCursor(query, fetcher, follower, payloads, grains, time);
        ReadPage();
    }

    [Fact]
    public void Stream_finds_its_run_once_for_consecutive_pages()
    {
        List<string> calls = [];
        _world.Store().Before = (call, _) => calls.Add(call);

        for (int page = 0; page < 4; page++) ReadPage();

        // One query remains for the link check of each page.
        Assert.Equal(4, calls.Count(static c => c == nameof(SimStore.GetRunsAsync)));
    }

    [Fact]
    public void Stream_continues_after_the_top_of_its_run_was_replaced()
    {
        _world.Store().Import(Common + 1, Top, TrustRank.Signed, Other);
        BlockId[] branch = [.. Enumerable.Range((int)Common + 1, (int)(Top - Common)).Select(static n => Id((ulong)n, Other))];
        Assert.True(_world.Store().Repoint(branch, TrustRank.Configured));

        Assert.Equal(Id(PageLength + 1), ReadPage()[0].Block);
    }

    private ServedBlock[] ReadPage()
    {
        Task<StreamStep> step = _cursor.StepAsync(PageSize.Smallest with { Count = PageLength }, CancellationToken.None);
        return Assert.IsType<StreamStep.Send>(_world.Wait(step)).Blocks;
    }
}
