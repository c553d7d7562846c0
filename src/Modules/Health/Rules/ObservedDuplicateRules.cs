using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Rules;

/// <summary>Finds observed clients that OpSync may drive, or counts as a replica, under a second node name.</summary>
internal static class ObservedDuplicateRules
{
    public static IEnumerable<HealthFinding> Evaluate(IReadOnlyCollection<NodeReport> nodes) =>
        FindDriven(nodes).Concat(FindCountedTwice(nodes));

    private static IEnumerable<HealthFinding> FindCountedTwice(IReadOnlyCollection<NodeReport> nodes)
    {
        Dictionary<string, string> names = [];
        IEnumerable<NodeReport> replicas = nodes.Where(n => n.IsObserved && n.IsReplicaIn(nodes));
        foreach (NodeReport node in replicas.OrderBy(static n => n.Name, StringComparer.Ordinal))
        {
            string? first = node.EndpointKeys?.Select(names.GetValueOrDefault).OfType<string>().FirstOrDefault();
            foreach (string key in node.EndpointKeys ?? []) names.TryAdd(key, node.Name);
            if (first is null) continue;

            // A proxy can route one address to several clients, and neither node gets writes that would prove a duplicate.
            string text = $"The node has the address of '{first}'. If both are one client, that replica counts twice.";
            yield return new HealthFinding(Conditions.NodeTwice, text)
            {
                ChainId = node.ChainId,
                Node = node.Name,
                IsMinor = true,
                ResolvesWarning = true,
            };
        }
    }

    private static IEnumerable<HealthFinding> FindDriven(IReadOnlyCollection<NodeReport> nodes)
    {
        ILookup<string, string> observed = nodes.Where(static n => n.IsObserved)
            .SelectMany(static n => n.EndpointKeys ?? [], static (n, key) => (Key: key, n.Name))
            .ToLookup(static n => n.Key, static n => n.Name);
        foreach (NodeReport node in nodes.Where(static n => !NodeSetup.IsReadOnlyDriver(n.Driver)))
        {
            if (node.EndpointKeys?.SelectMany(key => observed[key]).FirstOrDefault() is not { } other) continue;
            string text = $"The node is the same client as the observed node '{other}', so OpSync may send that client blocks.";
            yield return new HealthFinding(Conditions.NodeTwice, text)
            {
                Advice = "Remove one of the two nodes, or set the driver of both to observe.",
                ChainId = node.ChainId,
                Node = node.Name,
            };
        }
    }
}
