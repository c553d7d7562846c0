using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>Simulated sources respond as the recorded ones do, and a member that they omit is no evidence of finality.</summary>
public sealed class SourceResponseTests
{
    private readonly Rollup _rollup = new(new RollupPlan(Rollup.Never), new Random(1));

    [Theory]
    [InlineData("light-source", "sequencer", false, false, true)]
    [InlineData("light-source", "light", true, false, false)]
    [InlineData("missed-lagoon-kona", "source", false, true, false)]
    public void Simulated_status_has_the_recorded_members_and_only_a_full_op_node_shows_derivation(
        string recording, string name, bool isLight, bool isKona, bool showsDerivation)
    {
        JsonElement recorded = SyncStatusRecording.ReadLines(recording)
            .Last(l => l.Member("node").Text() == name && l.Member("syncStatus").ValueKind == JsonValueKind.Object)
            .Member("syncStatus");
        DerivingNode node = Run(new DerivingNode(_rollup) { IsLight = isLight, SkipsParentCheck = isKona });

        using JsonDocument simulated = new SourceResponses(_rollup).SyncStatus(node, node.FinalizedL1);

        Assert.Equal(ListMembers(recorded), ListMembers(simulated.RootElement));
        foreach (JsonElement json in (JsonElement[])[recorded, simulated.RootElement])
        {
            Assert.Null(SyncStatus.Read(json, out SyncStatus? status));
            Assert.Equal(showsDerivation, SourceHeads.From(status!, _rollup.Chain).HasDerivedSafe);
        }
    }

    [Theory]
    [InlineData("source", false)]
    [InlineData("light", true)]
    public void Simulated_record_has_the_recorded_members_and_that_of_a_light_node_is_no_proof(string name, bool isLight)
    {
        JsonElement recorded = SyncStatusRecording.ReadLines("restarts", "safe-head")
            .Last(l => l.Member("node").Text() == name).Member("safeHeadAtL1Block").Member("result");
        DerivingNode node = Run(new DerivingNode(_rollup) { IsLight = isLight, HasSafeHeadDatabase = true });
        (L1Block? l1Block, RollupBlock safeHead) = node.FindSafeHead(node.FinalizedL1)!.Value;

        using JsonDocument simulated = new SourceResponses(_rollup).SafeHead(l1Block, safeHead);

        Assert.Equal(ListMembers(recorded), ListMembers(simulated.RootElement));
        foreach (JsonElement json in (JsonElement[])[recorded, simulated.RootElement])
            Assert.Equal(isLight, SafeHeadRecord.Read(json, ulong.MaxValue) is null);
    }

    [Fact]
    public void Finalized_block_without_a_timestamp_is_not_older_than_finalized_L1()
    {
        RollupBlock tip = Run(new DerivingNode(_rollup)).Safe;
        JsonElement response = JsonElement.Parse($$"""{"number":"0x{{tip.Number:x}}","hash":"{{tip.Ref.Id.Hash}}"}""");
        L2BlockRef block = L2BlockRef.FromRpcBlock(response, _rollup.Chain)!.Value;

        SourceHeads heads = SourceHeads.FromExecution(block, block, block, tip.Ref.Timestamp - 1, _rollup.Chain);

        Assert.Null(heads.Finalized);
    }

    /// <summary>Returns the path and the JSON type of every value.</summary>
    private static string[] ListMembers(JsonElement json, string path = "") => json.ValueKind == JsonValueKind.Object
        ? [.. json.EnumerateObject().SelectMany(m => ListMembers(m.Value, $"{path}.{m.Name}")).Order(StringComparer.Ordinal)]
        : [$"{path}: {json.ValueKind}"];

    private DerivingNode Run(DerivingNode node)
    {
        while (_rollup.Slot < 50) node.Step(_rollup.Step());
        return node;
    }
}
