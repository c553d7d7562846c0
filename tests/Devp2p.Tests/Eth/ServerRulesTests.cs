using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

/// <summary>What execution clients request, and which responses they penalize.</summary>
public class ServerRulesTests
{
    private readonly FakeTime _time = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(400, null, 100, 0, true, 100)]
    [InlineData(5, null, 10, 0, true, 6)]       // down to genesis
    [InlineData(5, null, 10, 0, false, 10)]
    [InlineData(455, null, 100, 0, false, 6)]   // up to the latest block
    [InlineData(0, 400, 100, 0, true, 100)]
    [InlineData(0, 400, 3, 1, true, 3)]
    [InlineData(460, null, 1024, 0, true, 461)]
    [InlineData(100, null, 0, 0, false, 0)]
    [InlineData(100, null, 50, 9, false, 37)]
    [InlineData(100, null, 50, ulong.MaxValue, false, 1)]
    [InlineData(100, null, 50, ulong.MaxValue, true, 1)]
    [InlineData(ulong.MaxValue, null, 1, 0, false, 0)]   // geth's suite requests this ten times and expects to stay connected
    public async Task Response_has_as_many_headers_as_are_available(
        ulong start, int? startHash, int count, ulong skip, bool isDownwards, int expected)
    {
        HeadersQuery query = new(start, startHash is { } number ? WindowBlocks.HashOf(number) : null, count, skip, isDownwards);
        using EthResponseBuilder? answer = await AnswerAsync(new WindowBlocks(0, DevnetBlocks.Last), query);
        Assert.Equal(expected, answer!.Count);
    }

    [Theory]
    [InlineData(200, null, 102, true)]
    [InlineData(0, 200, 102, true)]
    [InlineData(98, null, 2, false)]
    [InlineData(0, null, 2, false)]
    public async Task Request_for_headers_below_the_stored_range_causes_a_disconnect(
        ulong start, int? startHash, int count, bool isDownwards)
    {
        HeadersQuery query = new(start, startHash is { } number ? WindowBlocks.HashOf(number) : null, count, 0, isDownwards);
        Assert.Null(await AnswerAsync(new WindowBlocks(100, 460), query));
        using EthResponseBuilder? answer = await AnswerAsync(
            new WindowBlocks(100, 460), query with { Start = 300, StartHash = null });
        Assert.Equal(count, answer!.Count);
    }

    /// <summary>geth with --eth.requiredblocks requests a single header and stays connected to peers that lack it.</summary>
    [Fact]
    public async Task Single_header_below_the_stored_range_gets_an_empty_response()
    {
        using EthResponseBuilder? answer = await AnswerAsync(new WindowBlocks(100, 460), new HeadersQuery(99, null, 1));
        Assert.Equal(0, answer!.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_waits_for_a_header_that_has_not_arrived_yet(bool isByHash)
    {
        WindowBlocks blocks = new(0, 450);
        HeadersQuery query = new(451, isByHash ? WindowBlocks.HashOf(451) : null, 1);
        Task<EthResponseBuilder?> answering = AnswerAsync(blocks, query).AsTask();
        await StepAsync(3);
        Assert.False(answering.IsCompleted);
        blocks.Last = 451;
        await StepAsync(1);
        using EthResponseBuilder? answer = await answering;
        Assert.Equal(1, answer!.Count);
    }

    [Fact]
    public async Task Wait_for_a_missing_header_times_out()
    {
        HeadersQuery query = new(0, WindowBlocks.HashOf(451), 1);
        Task<EthResponseBuilder?> answering = AnswerAsync(new WindowBlocks(0, 450), query).AsTask();
        await StepAsync(15);
        using EthResponseBuilder? answer = await answering;
        Assert.Equal(0, answer!.Count);
        Assert.Equal(EthServer.WaitMax, _time.Elapsed);
    }

    [Fact]
    public async Task Bodies_are_returned_in_request_order_up_to_the_first_missing_one()
    {
        WindowBlocks blocks = new(100, 450);
        Assert.Equal(3, await CountBodiesAsync(blocks, 450, 100, 300));
        Assert.Equal(2, await CountBodiesAsync(blocks, 450, 100, 99, 300));
        Assert.Equal(1, await CountBodiesAsync(blocks, 300, 451));
        Assert.Equal(0, await CountBodiesAsync(blocks));
        Assert.Null(await CountBodiesAsync(blocks, 99, 300));
    }

    [Fact]
    public async Task Server_waits_for_a_body_that_has_not_arrived_yet()
    {
        WindowBlocks blocks = new(0, 450);
        Task<int?> counting = CountBodiesAsync(blocks, 451);
        await StepAsync(1);
        blocks.Last = 451;
        await StepAsync(1);
        Assert.Equal(1, await counting);
    }

    [Fact]
    public void Response_ends_after_the_body_that_exceeds_the_soft_limit()
    {
        using EthResponseBuilder answer = new(EthProtocol.ItemsMax, EthProtocol.ResponseSizeSoft);
        byte[] body = new byte[600_000];
        int count = 0;
        while (answer.TryAdd(body)) count++;
        Assert.Equal(3, count);

        using EthResponseBuilder large = new(2, EthProtocol.ResponseSizeSoft);
        Assert.False(large.TryAdd(new byte[EthProtocol.MessageSizeMax]));   // too large for any message
        Assert.True(large.TryAdd(new byte[EthProtocol.MessageSizeMax - 100]));
        Assert.True(large.Finish(ulong.MaxValue).Length <= EthProtocol.MessageSizeMax);
    }

    [Fact]
    public void Memory_budget_per_response_shrinks_to_a_minimum_while_many_responses_are_unread()
    {
        ResponseMemoryBudget unread = new();
        int[] shares = [.. Enumerable.Range(0, 100).Select(_ => unread.Take())];
        Assert.Equal(EthProtocol.ResponseSizeSoft, shares[0]);
        Assert.Equal(shares.OrderDescending(), shares);
        Assert.Equal(ResponseMemoryBudget.ShareMin, shares[^1]);
        Assert.InRange(shares.Sum(), 0, ResponseMemoryBudget.BytesMax + (shares.Length * ResponseMemoryBudget.ShareMin));

        Array.ForEach(shares, unread.Return);
        Assert.Equal(EthProtocol.ResponseSizeSoft, unread.Take());
    }

    private ValueTask<EthResponseBuilder?> AnswerAsync(IEthBlocks blocks, HeadersQuery query) =>
        AnswerAsync(blocks, new EthRequest(EthMessageId.BlockHeaders, 1, _time.GetTimestamp(), query, default));

    /// <summary>Returns the response, or null for a disconnect.</summary>
    private async ValueTask<EthResponseBuilder?> AnswerAsync(IEthBlocks blocks, EthRequest request)
    {
        EthResponseBuilder answer = request.BeginResponse(EthProtocol.ResponseSizeSoft);
        return await new EthServer(blocks, _time).TryServeAsync(request, answer, Token) ? answer : null;
    }

    private async Task<int?> CountBodiesAsync(IEthBlocks blocks, params int[] numbers)
    {
        Hash32[] hashes = [.. numbers.Select(WindowBlocks.HashOf)];
        EthRequest request = new(EthMessageId.BlockBodies, 1, _time.GetTimestamp(), default, hashes);
        using EthResponseBuilder? answer = await AnswerAsync(blocks, request);
        return answer?.Count;
    }

    /// <summary>Advances the clock to the server's next poll, each time once it is waiting.</summary>
    private async Task StepAsync(int times)
    {
        for (int i = 0; i < times; i++)
        {
            await _time.WhenArmedAsync(1, Token);
            _time.Advance(TimeSpan.FromMilliseconds(100));
        }
    }
}
