using OpSync.Cli.Output;

namespace OpSync.Cli.Diagnostics;

/// <summary>Evaluates the result of probing a node.</summary>
internal static class NodeChecks
{
    /// <summary>A node whose head is older than this is probed again. Every chain produces several blocks per minute.</summary>
    public static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(1);

    /// <summary>Delay before a node is probed again. Every chain produces a block within this time.</summary>
    public static readonly TimeSpan RecheckDelay = TimeSpan.FromSeconds(6);

    /// <summary>Returns the check result for a node.</summary>
    /// <param name="about">The node's display name.</param>
    /// <param name="later">The result of a second probe a few seconds later, or null if none was needed.</param>
    /// <param name="chain">The expected chain ID; null for any.</param>
    /// <param name="isDriven">True if OpSync is to send it payloads.</param>
    public static CheckResult Evaluate(
        string about, ProbedNode node, ProbedNode? later, ulong? chain, bool isDriven, DateTimeOffset now)
    {
        if (node.Fault is { } fault) return new CheckResult(about, Severity.Critical, fault);
        if (chain is { } wanted && node.ChainId != wanted)
        {
            return new CheckResult(
                about, Severity.Critical, $"The node is on chain {node.ChainId}, expected {wanted}.",
                "Correct its URL or its chain.")
            {
                IsProven = true,
            };
        }

        if (isDriven && !node.AcceptsPayloads)
        {
            return new CheckResult(
                about, Severity.Critical, "The node does not accept payloads.", node.Kind == ProbedNodeKind.OpNode
                    ? "Start op-node with --rpc.enable-admin."
                    : "Use the port of its Engine API, usually 8551.");
        }

        if (node.Head is not { } head) return new CheckResult(about, null, $"{node.Software} is reachable.");
        string age =
            $"{node.Software} is at block {head.Number}, {DisplayFormat.Duration((now - head.Time).TotalSeconds)} old.";
        if (node.HasOnlyBatchedBlocks && !isDriven)
            return new CheckResult(about, null, $"{age} It has only batched blocks, as is normal without P2P.");
        if (later is null)
        {
            return now - head.Time > AgeMax
                ? new CheckResult(about, Severity.Notice, $"{age} Either it is behind, or its chain is stalled.")
                : new CheckResult(about, null, age);
        }

        if (later.Head is { } next && next.Number > head.Number)
        {
            return new CheckResult(
                about, Severity.Notice,
                $"{age} It is catching up: {Plural.Of(next.Number - head.Number, "block")} in a few seconds.");
        }

        // The service itself reports a stalled node that it drives. A stalled data source is a warning.
        string stalled = $"{age} Its head is not advancing.";
        if (isDriven) return new CheckResult(about, Severity.Notice, stalled, "'opsync status' shows whether it catches up.");
        string advice = node.Kind == ProbedNodeKind.OpNode
            ? "Check its log: is it synced, and is its L1 endpoint reachable?"
            : "Check its log, and the log of the op-node that drives it.";
        return new CheckResult(about, Severity.Warning, stalled, advice);
    }
}
