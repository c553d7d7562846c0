using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>How blocks and receipts share the limits of an RPC endpoint. The simulation checks them under load.</summary>
public sealed class PeerAdmissionTests
{
    private static readonly PeerRequester Tip = new("tip", RangePriority.Tip);
    private static readonly PeerRequester Gap = new("gap", RangePriority.Fleet);
    private static readonly PeerRequester Stream = new("stream", Caller: "indexer");
    private static readonly TimeSpan Now = TimeSpan.FromSeconds(20);

    private readonly PeerPolicy _policy = new(new RpcEndpointLimits().Over(new PeerPolicyOptions()), null, default, default);

    [Fact]
    public void Full_window_admits_only_one_block_of_the_fleet_and_one_call_of_the_tip()
    {
        SourceLoad full = new(Blocks: 0, Calls: 16, Slots: 16);

        Assert.Equal((0, 1, 1), (AdmitCalls(Stream, full), AdmitCalls(Tip, full), AdmitBlocks(full)));
        Assert.Equal((0, 0), (AdmitCalls(Tip, full with { TipCalls = 1 }), AdmitBlocks(full with { Blocks = 1 })));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void Blocks_that_time_out_stop_the_receipts_only_if_none_have_arrived_meanwhile(bool haveArrived, int expected)
    {
        if (haveArrived) _policy.OnCallsEnded(FetchOutcome.Good, 1, TimeSpan.FromMilliseconds(50), isNewBlock: true, Now * 0.9);

        _policy.Report(new RequestResult(FetchOutcome.Timeout, 0, TimeSpan.FromSeconds(4)), Now, default);

        Assert.Equal(expected, Math.Min(1, AdmitCalls(Tip, default)));
    }

    private int AdmitCalls(PeerRequester requester, SourceLoad load) =>
        _policy.AdmitCalls(requester, wanted: 8, responseBytes: 0, load, Now, default).Granted;

    private int AdmitBlocks(SourceLoad load) => _policy.Admit(8, Now, default, load, Gap).Granted;
}
