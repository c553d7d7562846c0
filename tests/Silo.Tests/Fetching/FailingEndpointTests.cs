using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>An RPC endpoint that keeps failing is backed off and reported with its own message, and recovers.</summary>
public sealed class FailingEndpointTests
{
    private const ulong Chain = DevnetBlocks.ChainId;
    private const string Error = "\"error\":{\"code\":-32099,\"message\":\"archive not found in plan\"}";
    private const string Quote = "the endpoint returned error -32099: \"archive not found in plan\"";

    private volatile bool _isFailing = true;
    private int _failed;

    [Fact]
    public async Task Endpoint_that_fails_old_blocks_and_receipts_is_backed_off_for_those_only_and_recovers()
    {
        await using RpcEndpoint provider = new(Chain, FindBlock)
        {
            Method = method => method == "eth_getBlockReceipts" && _isFailing ? Error : null,
        };
        BlockEndpoint endpoint = new(provider.Url, PeerPreference.Usual, []);
        await using RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(DevnetChain.Spec)] }, endpoint: endpoint);
        IPeerGrain peer = host.Grains.GetPeer(endpoint.Key.Value);
        await peer.Configure(new PeerSetup(Chain, [endpoint.Address], Configured: true));
        ISyncRangeGrain old = await PostAsync(host, 1, 300);

        RangeReport stalled = await TestTime.UntilAsync(
            () => old.GetReport(), static r => r.StallText.Contains(Quote, StringComparison.Ordinal));
        PeerReport report = await peer.GetReport();
        Assert.Matches($"^fails to serve blocks [0-9]+ to 300: {Quote}$", report.State);
        Assert.Contains(report.Advice!.TrimEnd('.'), stalled.StallText, StringComparison.Ordinal);
        Assert.Equal((0L, 0L), (report.Malformed, report.Rejected));

        ISyncRangeGrain recent = await PostAsync(host, 400, DevnetBlocks.Last);
        await TestTime.UntilAsync(() => recent.GetReport(), static r => r.State == RangeState.Complete);
        Assert.InRange(_failed, 4, 250);   // the first requests in flight, and probes

        GetReceiptsRequest receipts = new([new ReceiptsBlockRef(DevnetBlocks.Ids[450], default)]);
        int before = provider.Requests;
        for (int i = 0; i < 200; i++)
            Assert.Contains("archive not-found in plan", (await peer.Send(Chain, receipts)).Problem, StringComparison.Ordinal);
        Assert.InRange(provider.Requests - before, 4, 100);

        _isFailing = false;
        await TestTime.UntilAsync(() => old.GetReport(), static r => r.State == RangeState.Complete);
        await TestTime.UntilAsync(() => peer.Send(Chain, receipts), static r => r.Outcome == FetchOutcome.NotFound);
        await TestTime.UntilAsync(() => peer.GetReport(), static r => r is { State: "ok", Advice: null });
    }

    [Theory]
    [InlineData(FetchOutcome.Failed, true)]
    [InlineData(FetchOutcome.Timeout, true)]
    [InlineData(FetchOutcome.NotFound, false)]
    [InlineData(FetchOutcome.RateLimited, false)]
    [InlineData(FetchOutcome.OurFault, false)]
    public void Failure_is_lasting_after_a_minute_and_expires_without_requests(FetchOutcome outcome, bool isFailure)
    {
        FakeTime time = new();
        int changes = 0;
        SourceFailureMonitor monitor = new(time, () => changes++);
        for (int seconds = 0; seconds <= 60; seconds += 5)
        {
            Assert.DoesNotContain(monitor.Current, static f => f.IsLasting);
            monitor.Record(Chain, FetchedData.Blocks, 7, outcome);
            time.Advance(TimeSpan.FromSeconds(5));
        }

        Assert.Equal(isFailure, monitor.Current is [{ IsLasting: true }]);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Empty(monitor.Current);
        Assert.Equal((isFailure ? 3 : 0, 0), (changes, time.TimersArmed));
    }

    [Fact]
    public void Quoted_message_is_bounded_escaped_and_without_the_key_of_the_URL()
    {
        CallProblem problem = new("status 402", $"bad key shortkey\n\u001b[31m\"{new string('x', 900)}", Code: 402);

        string text = problem.WithoutPartsOf(new Uri("https://provider.example/v2/shortkey")).Describe();

        Assert.StartsWith($"status 402: \"bad key {Redactor.Mask}  [31m'xxx", text, StringComparison.Ordinal);
        Assert.InRange(text.Length, 100, 140);
    }

    private byte[]? FindBlock(string number)
    {
        bool isOld = number.Length < 8 && number.StartsWith("0x", StringComparison.Ordinal) && Convert.ToInt32(number, 16) <= 300;
        if (!_isFailing || !isOld) return DevnetBlocks.Find(number);
        Interlocked.Increment(ref _failed);
        return Encoding.UTF8.GetBytes($"null,{Error}");
    }

    private static async Task<ISyncRangeGrain> PostAsync(RpcHost host, ulong first, ulong last)
    {
        RangePostResult posted = await host.Grains.GetChain(Chain).PostRange(
            new RangePost(first, last, DevnetBlocks.Ids[(int)last], TrustRank.Configured, null, 0));
        return host.Grains.GetRange(Chain, posted.RangeId!);
    }
}
