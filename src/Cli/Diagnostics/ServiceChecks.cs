using System.Globalization;
using OpSync.Cli.Nodes;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Diagnostics;

/// <summary>Derives check results from a running service, which monitors its connections continuously.</summary>
internal static class ServiceChecks
{
    /// <returns>The check results and the service's health summary.</returns>
    public static async Task<(IReadOnlyList<CheckResult> Trials, string Text)> RunAsync(
        GatewayClient client, CancellationToken cancellationToken)
    {
        StatusJson status = await client.GetAsync<StatusJson>("/v1/status", cancellationToken);
        IReadOnlyList<NodeReport> nodes = status.Nodes ?? await NodesCommand.AllAsync(client, cancellationToken);
        List<ChainDetailJson> chains = [];
        foreach (ChainJson chain in status.Chains)
        {
            string path = string.Create(CultureInfo.InvariantCulture, $"/v1/chains/{chain.ChainId}");
            chains.Add(await client.GetAsync<ChainDetailJson>(path, cancellationToken));
        }

        List<CheckResult> checks = [.. Evaluate(status, nodes, chains)];
        string[] failing = [.. (status.Verdict?.Troubles ?? []).Select(static t => t.Peer).OfType<string>()];
        foreach (ChainDetailJson chain in chains)
        {
            if (await ServiceDataSources.CheckAsync(client, chain, nodes, failing, cancellationToken) is { } check)
                checks.Add(check);
        }

        return (checks, status.Verdict?.Text ?? "The health status is unavailable.");
    }

    /// <summary>Returns the service's problems, most severe first, followed by the remaining components.</summary>
    public static IReadOnlyList<CheckResult> Evaluate(
        StatusJson status, IReadOnlyList<NodeReport> nodes, IReadOnlyList<ChainDetailJson> chains)
    {
        Incident[] problems = status.Verdict?.Troubles ?? [];
        List<CheckResult> checks =
        [
            .. Incidents.GroupByCause(problems).SelectMany(group => SplitByServer(group, chains))
                .Select(t => new CheckResult(AboutOf(t, status), t[0].Level, t[0].Text, t[0].Advice)
                {
                    Nodes = [.. t.Select(static i => i.Node).OfType<string>()],
                    Subjects = [.. t.Where(static i => i.Level > Severity.Notice).SelectMany(i => SourcesOf(i, chains))],
                }),
        ];
        checks.AddRange(nodes.Where(n => !problems.Any(t => t.Node == n.Name)).Select(EvaluateNode));
        foreach (ChainDetailJson detail in chains)
        {
            ChainJson chain = detail.Chain;
            bool hasProblem = problems.Any(t => t.ChainId == chain.ChainId && t.Node is null && !IsCallersMistake(t));
            CheckResult[] sources =
                [.. detail.Sources.Select(s => EvaluateSource(s, chain)).Where(s => !checks.Exists(s.SharesSubjectWith))];
            checks.AddRange(sources);
            if (hasProblem) continue;
            checks.AddRange(EvaluateChain(chain));
            if (detail is { Sources: [], Chain.Signer: not null }) checks.Add(SetupAdvice.MissingSource(chain.Name));
        }

        checks.AddRange(FindMissingEngines(nodes, problems));
        return checks;
    }

    /// <summary>A notice about a caller's range or state sync says nothing about the chain.</summary>
    private static bool IsCallersMistake(Incident incident) =>
        incident is { Level: Severity.Notice, Range: not null } || incident.Code == Conditions.StateUnavailable.Code;

    /// <summary>An op-node with an incident already has a result.</summary>
    private static IEnumerable<CheckResult> FindMissingEngines(IReadOnlyList<NodeReport> nodes, Incident[] problems) =>
        SetupAdvice.FindMissingEngines(
        [
            .. from node in nodes
               where !node.IsObserved && NodeSetup.TryReadUrl(node.Address, out _)
               where node.Kind == NodeKind.Engine || !problems.Any(t => t.Node == node.Name)
               select ($"op-node {node.Name}", node.ChainId, new Uri(node.Address), node.Kind),
        ]);

    /// <summary>
    /// Separates the incidents of different sources and peers. The service ignores digits when it compares causes, and a result
    /// has only the first incident's text, which would hide the other addresses.
    /// </summary>
    private static IEnumerable<Incident[]> SplitByServer(IReadOnlyList<Incident> group, IReadOnlyList<ChainDetailJson> chains) =>
        group.GroupBy(i => i.Peer ?? string.Join(' ', HostsOf(i, chains))).Select(static g => g.ToArray());

    private static IEnumerable<string> SourcesOf(Incident incident, IReadOnlyList<ChainDetailJson> chains) =>
        HostsOf(incident, chains).Select(host => CheckResult.SourceSubject(incident.ChainId.GetValueOrDefault(), host));

    /// <summary>Returns the addresses of the trusted sources that an incident names. It has them only in its text.</summary>
    private static IEnumerable<string> HostsOf(Incident incident, IReadOnlyList<ChainDetailJson> chains)
    {
        if (incident.Node is not null) return [];
        IEnumerable<string> words = incident.Text.Split(' ').Select(static word => word.TrimEnd(':', ',', ';', '.'));
        return chains.Where(c => c.Chain.ChainId == incident.ChainId)
            .SelectMany(static c => c.Sources).Select(static s => s.Host).Intersect(words);
    }

    private static CheckResult EvaluateNode(NodeReport node)
    {
        string head = node.Head is { } block ? $", at block {block.Number}" : "";
        string executionTime = node.BlockSeconds is { } seconds
            ? string.Create(CultureInfo.InvariantCulture, $", {1_000 * seconds:0} ms per block") : "";
        string state = $"The node is {NodeColumns.StateOf(node)}{head}{executionTime}.";
        Severity? level = node.State switch
        {
            NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped => Severity.Critical,
            NodeState.AtTip or NodeState.Ahead or NodeState.Standby => null,
            _ => Severity.Notice,
        };
        return new CheckResult($"node {node.Name}", level, state, node.Note);
    }

    private static CheckResult EvaluateSource(SourceJson source, ChainJson chain)
    {
        CheckResult check = new(
            $"source {source.Host}", null, $"The source reports the safe and finalized heads of {chain.Name}.")
        {
            Subjects = [CheckResult.SourceSubject(chain.ChainId, source.Host)],
        };
        if (source.Problem is { } problem)
            return check with { Level = Severity.Warning, Text = $"The source has a problem: {problem}." };
        if (source.LacksSafeHeadDatabase) return check.NoSafeHeadDatabase();
        if (source.ProofProblem is not { } reason) return check;
        return check with { Level = Severity.Notice, Text = $"{check.Text} OpSync cannot use its proof of finality: {reason}." };
    }

    private static IEnumerable<CheckResult> EvaluateChain(ChainJson chain)
    {
        Severity? level = chain switch
        {
            { Problem: not null } => Severity.Critical,
            { State: "behind" or "waiting" } => Severity.Notice,
            _ => null,
        };
        string state = DisplayFormat.Humanize(chain.State ?? "off");
        string text = chain.Problem ?? $"The chain is {state}; usable peers: {chain.UsablePeers} of {chain.Peers}.";
        yield return new CheckResult(chain.Name, level, text, chain.Note);
        if (chain.Store is not { Problem: null, Bytes: > 0 } store) yield break;
        string days = store.DaysLeft is { } left
            ? string.Create(CultureInfo.InvariantCulture, $"; enough free space for {Math.Floor(left)} days") : "";
        yield return new CheckResult($"disk of {chain.Name}", null, $"{DisplayFormat.Bytes(store.Bytes)} stored{days}.");
    }

    private static string AboutOf(IReadOnlyList<Incident> group, StatusJson status)
    {
        if (Incidents.FormatNodes(group) is { } nodes) return group.Count == 1 ? $"node {nodes}" : $"nodes {nodes}";
        return Incidents.FormatChains(group, id => status.Chains.FirstOrDefault(c => c.ChainId == id)?.Name ?? $"chain {id}")
            ?? "service";
    }
}
