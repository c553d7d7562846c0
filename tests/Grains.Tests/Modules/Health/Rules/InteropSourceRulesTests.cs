using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>The notice for a chain with interop whose trusted source is not an op-supernode.</summary>
public sealed class InteropSourceRulesTests
{
    [Theory]
    [InlineData("op-mainnet", -31, SourceKind.OpNode, false)]
    [InlineData("op-mainnet", -30, SourceKind.OpNode, true)]
    [InlineData("unichain-mainnet", 1, SourceKind.Execution, true)]
    [InlineData("op-mainnet", -1, SourceKind.Supernode, false)]
    [InlineData("ink-mainnet", -1, SourceKind.OpNode, false)]
    public void Chain_without_an_op_supernode_gets_a_notice_from_30_days_before_interop(
        string network, int days, SourceKind second, bool isReported)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? chain, out _));
        DateTimeOffset now = DateTimeOffset.FromUnixTimeSeconds((long)Networks.OpMainnet.Forks[Fork.Lagoon]!).AddDays(days);
        SourceReport source = new(SourceKind.OpNode, "10.0.0.7:9545", null, null);
        ChainSnapshot snapshot = new(chain)
        {
            Heads = HeadsReport.Of(chain.ChainId, 1, FollowState.Live) with { Sources = [source, source with { Kind = second }] },
        };

        HealthFinding[] findings = [.. InteropSourceRules.Evaluate(snapshot, now)];

        Assert.Equal(isReported ? [Severity.Notice] : [], findings.Select(static f => f.Level));
        Assert.All(findings, static f => Assert.Contains("2027-01-11", f.Text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Withdrawal_of_Lagoon_opens_a_notice_only_if_a_source_cannot_confirm_it(bool isConfirmed)
    {
        JsonNode file = JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet))!;
        file["lagoon_time"] = null;
        Assert.True(RollupConfig.TryRead(JsonSerializer.SerializeToUtf8Bytes(file), out ChainSpec? chain, out _));
        SourceReport source = new(SourceKind.OpNode, "10.0.0.7:9545", null, null) { LacksHardforkTimes = !isConfirmed };
        ChainSnapshot snapshot = new(chain)
        {
            Heads = HeadsReport.Of(chain.ChainId, 1, FollowState.Live) with { Sources = [source] },
        };

        HealthFinding[] findings = [.. InteropSourceRules.Evaluate(snapshot, Networks.InteropTime(Networks.OpMainnet)!.Value)];

        Assert.Equal(isConfirmed ? 0 : 1, findings.Length);
        Assert.All(findings, static f => Assert.Contains("optimism_rollupConfig", f.Advice, StringComparison.Ordinal));
    }
}
