using System.Text.Json.Nodes;

namespace OpSync.K8s.Manifests;

/// <summary>Evaluates label selectors on rendered manifests.</summary>
internal static class Selectors
{
    public const string PodNameLabel = "statefulset.kubernetes.io/pod-name";

    /// <summary>
    /// Returns the labels and spec of the pods that the workloads create. A StatefulSet creates one pod per replica and labels it
    /// with the pod name.
    /// </summary>
    public static IReadOnlyList<(JsonObject Labels, JsonObject Spec)> Pods(IReadOnlyList<Manifest> objects)
    {
        List<(JsonObject, JsonObject)> pods = [];
        foreach (Manifest workload in objects.Where(o => o.Pod is not null))
        {
            long count = workload.Kind == "StatefulSet" ? workload.Node["spec"]!["replicas"]!.GetValue<long>() : 1;
            for (long i = 0; i < count; i++)
            {
                JsonObject labels = workload.PodLabels.DeepClone().AsObject();
                if (workload.Kind == "StatefulSet") labels[PodNameLabel] = $"{workload.Name}-{i}";
                pods.Add((labels, workload.Pod!));
            }
        }

        return pods;
    }

    /// <summary>Returns whether the labels match a selector: a map, or matchLabels and matchExpressions with In.</summary>
    public static bool Matches(JsonNode? selector, JsonObject labels)
    {
        JsonObject fields = selector?.AsObject() ?? throw new InvalidDataException("A selector is missing.");
        if (!fields.ContainsKey("matchLabels") && !fields.ContainsKey("matchExpressions"))
            return fields.All(p => labels[p.Key]?.ToString() == p.Value!.ToString());
        return (fields["matchLabels"]?.AsObject() ?? []).All(p => labels[p.Key]?.ToString() == p.Value!.ToString())
            && Manifest.Items(fields["matchExpressions"]).All(e =>
                e["operator"]!.ToString() == "In"
                && e["values"]!.AsArray().Any(v => v!.ToString() == labels[e["key"]!.ToString()]?.ToString()));
    }

    /// <summary>Returns whether a container of the pod has a port with that name.</summary>
    public static bool HasPort(JsonObject spec, JsonNode? port) =>
        Manifest.Items(spec["containers"]).SelectMany(c => Manifest.Items(c["ports"]))
            .Any(p => p["name"]!.ToString() == port!.ToString());
}
