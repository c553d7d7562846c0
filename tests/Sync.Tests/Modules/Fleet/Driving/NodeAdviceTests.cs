using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>The advice for a failed call names the repair that works.</summary>
public sealed class NodeAdviceTests
{
    [Theory]
    [InlineData(NodeStatusCode.Failed)]
    [InlineData(NodeStatusCode.Invalid)]
    internal void Reth_with_insufficient_changesets_needs_a_snapshot(NodeStatusCode status)
    {
        const string cause = "failed to apply blockhash contract call: database error: Database error: "
            + "insufficient changesets to revert to block #250. Available changeset range: 286..=350";

        string? advice = new DatabaseFaultDetector().Explain(new NodeRpcResponse(status, cause), at: null, mayLackState: false);

        Assert.EndsWith("Restore it from a snapshot.", advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(NodeStatusCode.Failed, "HTTP 502")]
    [InlineData(NodeStatusCode.Timeout, "")]
    internal void Only_an_execution_client_gets_the_advice_to_check_its_disk(NodeStatusCode status, string text)
    {
        NodeRpcResponse response = new(status, text);

        string opNode = NodeErrorMessages.Explain(NodeKind.OpNode, response, at: null).Text;

        Assert.Contains("Start the op-node", opNode, StringComparison.Ordinal);
        Assert.DoesNotContain("disk", opNode, StringComparison.Ordinal);
        Assert.Contains("disk", NodeErrorMessages.Explain(NodeKind.Engine, response, at: null).Text, StringComparison.Ordinal);
    }
}
