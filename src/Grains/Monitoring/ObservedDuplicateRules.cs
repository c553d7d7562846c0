using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Finds observed clients that OpSync may drive under a second node name.</summary>
internal static class ObservedDuplicateRules
{
    public static IEnumerable<HealthFinding> Evaluate(IReadOnlyCollection<NodeReport> nodes)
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
