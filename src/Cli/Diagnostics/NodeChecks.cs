using OpSync.Cli.Output;

namespace OpSync.Cli.Diagnostics;

/// <summary>Says what to think of a node that was looked at.</summary>
internal static class NodeChecks
{
    /// <summary>A newest block that is older makes us look twice: a chain makes several a minute.</summary>
    public static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(1);

    /// <summary>How a node stands.</summary>
    /// <param name="about">What people call it.</param>
    /// <param name="later">What was found a few seconds later; null if once was enough.</param>
    /// <param name="chain">The chain that it should be of; null for any.</param>
    /// <param name="isDriven">True if blocks are to be handed to it.</param>
    public static CheckResult Evaluate(string about, ProbedNode node, ProbedNode? later, ulong? chain, bool isDriven, DateTimeOffset now)
    {
        if (node.Fault is { } fault) return new CheckResult(about, Severity.Critical, fault);
        if (chain is { } wanted && node.ChainId != wanted)
        {
            return new CheckResult(
                about, Severity.Critical, $"It is of chain {node.ChainId} and not of {wanted}.",
                "Correct its URL or its chain.");
        }

        if (isDriven && !node.AcceptsPayloads)
        {
            return new CheckResult(about, Severity.Critical, "It takes no blocks.", node.Kind == ProbedNodeKind.OpNode
                ? "Start op-node with --rpc.enable-admin."
                : "Name the port of its Engine API, usually 8551.");
        }

        if (node.Head is not { } head) return new CheckResult(about, null, $"{node.Software} answers.");
        string age = $"{node.Software} answers, at block {head.Number}, {DisplayFormat.Duration((now - head.Time).TotalSeconds)} old.";
        if (later is null)
        {
            return now - head.Time > AgeMax
                ? new CheckResult(about, Severity.Notice, $"{age} Either it is behind, or its chain stands still.")
                : new CheckResult(about, null, age);
        }

        if (later.Head is { } next && next.Number > head.Number)
            return new CheckResult(about, Severity.Notice, $"{age} It catches up: {next.Number - head.Number} blocks in seconds.");

        // What stands still while OpSync feeds it is told by the service. Who vouches for the chain must not.
        return new CheckResult(
            about, isDriven ? Severity.Notice : Severity.Warning, $"{age} Its head stands still.",
            isDriven ? "OpSync brings it to the tip: 'opsync status' says how far it is."
                : node.Kind == ProbedNodeKind.OpNode ? "Look at its log: is it synced, and does its L1 endpoint answer?"
                : "Look at its log, and at that of the op-node that drives it.");
    }
}
