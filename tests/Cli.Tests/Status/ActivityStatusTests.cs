using OpSync.Cli.Status;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Model;
using Xunit;

namespace OpSync.Cli.Tests.Status;

/// <summary><c>opsync status</c> shows the work of a cluster, and shows as unknown what a member has not reported.</summary>
public sealed class ActivityStatusTests
{
    private static readonly SiloReport Silo = new() { Name = "silo-1", Address = "10.0.0.1:11111" };

    private static readonly RangeReport Range = new()
    {
        ChainId = 10,
        RangeId = "0192f0a1b2c37d4e",
        First = 1,
        Last = 100,
        State = RangeState.Running,
        Stored = 60,
        BlocksPerSecond = 12.5,
        Shares = [new(new PeerKey("rpc:a"), 45, 0), new(new PeerKey("rpc:b"), 15, 0)],
    };

    [Fact]
    public void Range_silos_gateways_and_streams_are_shown()
    {
        RangeReport range = Range with
        {
            PostedBy = ["indexer"],
            Silo = "silo-1",
            QuarantinedHeights = 10,
            RequestedHeights = 5,
            Shares = [.. Range.Shares.Select(static s => s with { Silo = "silo-1" })],
        };
        HealthSummary health = new()
        {
            Silos = [Silo with { Activity = new SiloActivity(1, 2, 12, 400_000) }],
            Gateways = [new GatewayReport { Name = "gw-1", Address = "0.0.0.0:8645", Version = "1.2.3", OpenStreams = 3 }],
        };

        Assert.Contains(
            """
            op-mainnet: 3 open streams.

            Range 10-0192f0a1b2, blocks 1 to 100: running, 12.5 blocks/s
              posted by: indexer; silo: silo-1
              blocks: 60 stored, 10 quarantined, 5 requested, 25 missing
              peers: rpc:a 75 % (silo-1), rpc:b 25 % (silo-1)

            silo    state   nodes  ranges  peers  blocks/s  download  address
            silo-1  active      0       1      2        12  400 kB/s  10.0.0.1:11111

            gateway  streams  version  address
            gw-1           3    1.2.3  0.0.0.0:8645
            """,
            Draw(health, [range], streams: 3), StringComparison.Ordinal);
    }

    [Fact]
    public void Rate_that_a_silo_omits_is_unknown() => Assert.Matches(
        "silo-1 +active +0 +1 +2 +unknown +unknown ",
        Draw(new HealthSummary { Silos = [Silo with { Activity = new SiloActivity(1, 2) }] }, [Range], streams: null));

    [Fact]
    public void Blocks_of_a_range_that_has_not_read_the_store_are_unknown() => Assert.Contains(
        "  blocks: unknown\n", Draw(new HealthSummary { Silos = [Silo] }, [Range with { Stored = 0 }], streams: null),
        StringComparison.Ordinal);

    [Fact]
    public void Facts_that_a_member_omits_are_unknown() => Assert.Contains(
        """
          posted by: unknown; silo: unknown
          blocks: 60 of 100 stored, other stages unknown
          peers: rpc:a 75 % (silo unknown), rpc:b 25 % (silo unknown)

        silo    state   nodes  ranges   peers    blocks/s  download  address
        silo-1  active      0  unknown  unknown  unknown   unknown   10.0.0.1:11111
        The gateways and their streams are unknown.
        """,
        Draw(new HealthSummary { Silos = [Silo] }, [Range], streams: null), StringComparison.Ordinal);

    [Theory]
    [InlineData(SiloState.Lost, "silo-1 +lost +- +- ")]
    [InlineData(SiloState.Unreachable, "silo-1 +unreachable +unknown +unknown ")]
    public void Silo_that_does_not_respond_has_no_node_count(SiloState state, string row) =>
        Assert.Matches(row, Draw(new HealthSummary { Silos = [Silo with { State = state }] }, [Range], streams: null));

    [Fact]
    public void Unavailable_ranges_are_not_shown_as_none() => Assert.Contains(
        "Open ranges: 1. Their status is unavailable.", Draw(new HealthSummary(), ranges: null, streams: null),
        StringComparison.Ordinal);

    private static string Draw(HealthSummary health, RangeReport[]? ranges, int? streams)
    {
        StatusJson status = new()
        {
            Version = "1.2.3",
            Now = default,
            UptimeSeconds = 60,
            Anonymous = "all",
            Chains = [new ChainJson { ChainId = 10, Name = "op-mainnet", OpenRanges = 1, OpenStreams = streams }],
            Verdict = health,
        };
        return string.Join('\n', StatusView.Draw(status, [], new StatusLayout(80), ranges: ranges));
    }
}
