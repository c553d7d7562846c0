using System.Data;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Endpoints;

/// <summary>Sends an operator's command to the pair's grain in an HA pair, and otherwise to the node or the fleet.</summary>
internal sealed class NodeCommandRouter(IGrainFactory grains)
{
    private readonly NodeCatalog _catalog = new(grains);

    /// <summary>Returns a node's current report; null if there is no such node.</summary>
    public async Task<NodeReport?> FindAsync(string name) =>
        await _catalog.IsRegisteredAsync(name) ? await grains.GetNode(name).GetReport() : null;

    /// <param name="define">Receives the current settings or null, and returns the new ones, or null to change nothing.</param>
    /// <exception cref="DBConcurrencyException">Other requests keep changing the node.</exception>
    public async Task<NodeChangeResult> PutAsync(string name, Func<NodeSetup?, NodeSetup?> define)
    {
        if (!await IsPairedAsync(await FindAsync(name))) return await _catalog.PutAsync(name, NodeOrigin.Command, define);
        for (int attempt = 0; attempt < NodeCatalog.AttemptsMax; attempt++)
        {
            NodeSetup? current = (await grains.GetNode(name).GetOverrides())?.GetDecidedSetup();
            if (current is { IsConfigured: true }) return new NodeChangeResult(NodeChangeOutcome.Refused);
            if (define(current) is not { } setup) return new NodeChangeResult(NodeChangeOutcome.Skipped);
            NodeChangeOutcome outcome = await grains.GetPair().Decide(
                new PairCommand { Kind = PairCommandKind.Define, Node = name, Setup = setup, Replaces = current });
            if (outcome == NodeChangeOutcome.Skipped) continue;
            if (outcome != NodeChangeOutcome.Done) return new NodeChangeResult(outcome);
            if (await grains.GetNode(name).GetReport() is { } report) return new NodeChangeResult(outcome, Report: report);
        }

        throw new DBConcurrencyException("Other requests keep changing the node.");
    }

    public async Task<NodeChangeResult> DeleteAsync(string name)
    {
        if (!await _catalog.IsRegisteredAsync(name)) return new NodeChangeResult(NodeChangeOutcome.NotFound);
        return await IsPairedAsync(await grains.GetNode(name).GetReport())
            ? new NodeChangeResult(await DecideAsync(PairCommandKind.Remove, name))
            : await _catalog.DeleteAsync(name, NodeOrigin.Command);
    }

    /// <returns>The node's new report; null if it no longer exists.</returns>
    public async Task<NodeReport?> PauseAsync(NodeReport node, int? seconds, string? reason, TimeProvider time)
    {
        TimeSpan? duration = seconds is { } length ? TimeSpan.FromSeconds(length) : null;
        if (!await IsPairedAsync(node)) return await _catalog.PauseAsync(node.Name, time.GetUtcNow() + duration, reason);
        NodeChangeOutcome outcome = await DecideAsync(PairCommandKind.Pause, node.Name, duration, reason);
        return outcome == NodeChangeOutcome.Done ? await grains.GetNode(node.Name).GetReport() : null;
    }

    /// <returns>The node's new report; null if it no longer exists.</returns>
    public async Task<NodeReport?> ResumeAsync(NodeReport node)
    {
        if (!await IsPairedAsync(node)) return await _catalog.ResumeAsync(node.Name);
        NodeChangeOutcome outcome = await DecideAsync(PairCommandKind.Resume, node.Name);
        return outcome == NodeChangeOutcome.Done ? await grains.GetNode(node.Name).GetReport() : null;
    }

    public async Task ResumeIfHaltedAsync(NodeReport node)
    {
        if (await IsPairedAsync(node)) await DecideAsync(PairCommandKind.ResumeIfHalted, node.Name);
        else if (node.State is NodeState.Paused or NodeState.Stopped) await grains.GetNode(node.Name).Pause(false);
    }

    public async Task<RollingRestartReport> SetDrainedAsync(NodeReport node, bool isDrained)
    {
        if (!await IsPairedAsync(node)) return await grains.GetFleet().SetDrained(node.Name, isDrained);
        await DecideAsync(isDrained ? PairCommandKind.Drain : PairCommandKind.Undrain, node.Name);
        return await grains.GetFleet().GetReport();
    }

    public async Task PauseFleetAsync(TimeSpan duration, string reason, TimeProvider time)
    {
        if (await IsPairedAsync(node: null)) await DecideAsync(PairCommandKind.PauseFleet, node: "", duration, reason);
        else await grains.GetFleet().PauseAll(time.GetUtcNow() + duration, reason);
    }

    public async Task ResumeFleetAsync()
    {
        if (await IsPairedAsync(node: null)) await DecideAsync(PairCommandKind.ResumeFleet, node: "");
        else await grains.GetFleet().ResumeAll();
    }

    /// <summary>Without a pair, a readable node's report is enough, so its commands do not depend on the fleet's grain.</summary>
    private async Task<bool> IsPairedAsync(NodeReport? node) =>
        node is not { IsPaired: false, ChainId: > 0 } && (await grains.GetFleet().GetReport()).AcceptsPairCommands;

    private Task<NodeChangeOutcome> DecideAsync(
        PairCommandKind kind, string node, TimeSpan? duration = null, string? reason = null) =>
        grains.GetPair().Decide(new PairCommand { Kind = kind, Node = node, Duration = duration, Reason = reason });
}
