using System.Text.RegularExpressions;

namespace OpSync.EndToEnd.Health;

/// <summary>Extracts the parts of a Prometheus scrape that dashboards and alerts rely on.</summary>
internal static partial class Scrape
{
    /// <summary>
    /// The type of each metric, the names of the labels of each sample, and the bounds of each histogram: one line for each, such
    /// as <c>opsync_chain_blocks gauge</c>, <c>opsync_chain_blocks{chain}</c> and
    /// <c>http_server_request_duration_seconds le=0.005</c>.
    /// </summary>
    public static HashSet<string> Shape(string text)
    {
        HashSet<string> shape = [];
        foreach (string line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.StartsWith("# TYPE ", StringComparison.Ordinal)) shape.Add(line["# TYPE ".Length..]);
            if (line[0] == '#') continue;
            string name = line[..line.IndexOfAny(['{', ' '])];
            IReadOnlyCollection<Match> labels = Label().Matches(line);
            shape.Add($"{name}{{{string.Join(',', labels.Select(l => l.Groups[1].Value).Order(StringComparer.Ordinal))}}}");
            foreach (Match bound in labels.Where(l => l.Groups[1].Value == "le")) shape.Add($"{name} {bound.Value}");
        }

        return shape;
    }

    /// <summary>
    /// Returns the recorded entries that are missing. Additional labels are allowed because they do not break dashboards.
    /// </summary>
    public static string[] Missing(IEnumerable<string> recorded, HashSet<string> now)
    {
        ILookup<string, string[]> samples = now.Where(IsSample).ToLookup(NameOf, LabelsOf);
        return [.. recorded.Where(r => !now.Contains(r) && !(IsSample(r) && samples[NameOf(r)].Any(l => HasAll(l, r))))];

        static bool IsSample(string line) => line.EndsWith('}');
        static bool HasAll(string[] labels, string line) => !LabelsOf(line).Except(labels).Any();
        static string NameOf(string line) => line[..line.IndexOf('{')];
        static string[] LabelsOf(string line) => line[(line.IndexOf('{') + 1)..^1].Split(',');
    }

    [GeneratedRegex("""([A-Za-z0-9_]+)="(?:[^"\\]|\\.)*"(?=[,}])""")]
    private static partial Regex Label();
}
