using OpSync.Cli.Sidecar;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using Xunit;

namespace OpSync.Cli.Tests.Sidecar;

public sealed class OpNodeMetricsTests
{
    /// <summary>A time of zero would fire every alert on the age of that block.</summary>
    [Theory]
    [InlineData(0UL, false)]
    [InlineData(1_700_000_000UL, true)]
    public void L1_position_has_a_time_only_if_the_gateway_reports_one(ulong timestamp, bool hasTime)
    {
        const string labels = """{layer="l1",type="l1_derived"}""";
        SyncStatus status = new()
        {
            CurrentL1 = new L1BlockRef(new BlockId(7, new Hash32([1, .. new byte[31]])), default, timestamp),
            CurrentL1Finalized = default,
            HeadL1 = default,
            SafeL1 = default,
            FinalizedL1 = default,
            UnsafeL2 = default,
            SafeL2 = default,
            FinalizedL2 = default,
            PendingSafeL2 = default,
            CrossUnsafeL2 = default,
            LocalSafeL2 = default,
        };

        string metrics = OpNodeMetrics.FormatHeads(status);

        Assert.Contains($"refs_number{labels} 7\n", metrics, StringComparison.Ordinal);
        Assert.Equal(hasTime, metrics.Contains($"refs_time{labels}", StringComparison.Ordinal));
    }
}
