using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Streams that wait for receipts. The simulations check those that wait for blocks.</summary>
public sealed class StreamHealthRulesTests
{
    private readonly StreamHealthRules _rules = new();

    [Fact]
    public void Streams_that_lack_the_same_receipts_for_a_minute_are_reported_with_the_source_and_the_cause()
    {
        Assert.Equal(HealthFinding.KeepOpenOnly, Evaluate(0, [Waiting(7)])?.GracePeriod);
        Evaluate(30, streams: null);

        HealthFinding? found = Evaluate(60, [Waiting(7), Waiting(7) with { Owner = "b" }]);

        Assert.Equal(("streamStalled", TimeSpan.Zero), (found?.Code, found?.GracePeriod));
        Assert.Equal(
            "2 streams are waiting for block 7. The receipts of block 7 are not available yet: rpc:a does not have the receipts. "
                + "Tokens: a and b.",
            found!.Text);
        Assert.Null(Evaluate(65, [Waiting(8) with { WaitsFor = "The receipts of block 8 are being fetched." }]));
    }

    [Fact]
    public void Waits_for_different_blocks_do_not_add_up()
    {
        Evaluate(0, [Waiting(7)]);

        Assert.Equal(HealthFinding.KeepOpenOnly, Evaluate(60, [Waiting(8)])?.GracePeriod);
    }

    private static StreamReport Waiting(ulong next) => new()
    {
        Id = "",
        Owner = "a",
        ChainId = TestChain.Id,
        Chain = "test",
        IsDownload = false,
        Gateway = "gateway",
        Began = default,
        From = 1,
        Next = next,
        WaitsFor = StreamReport.DescribeMissingReceipts(next, "rpc:a does not have the receipts"),
    };

    private HealthFinding? Evaluate(int seconds, StreamReport[]? streams)
    {
        ChainSnapshot snapshot = new(TestChain.Right.Spec)
        {
            Chain = new ChainReport(TestChain.Id, [], [], [], [], [], []),
            Streams = streams,
        };
        return _rules.Evaluate(snapshot, TimeSpan.FromSeconds(seconds)).SingleOrDefault();
    }
}
