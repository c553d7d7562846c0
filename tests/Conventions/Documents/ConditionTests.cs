using System.Text.RegularExpressions;
using OpSync.Contracts.Monitoring;
using OpSync.Conventions.Sources;
using OpSync.Model;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Documents;

/// <summary>The troubleshooting page, the alert rules and the Grafana dashboard agree with <see cref="Conditions"/>.</summary>
public sealed partial class ConditionTests
{
    private const string Rules = "deploy/monitoring/alerts.yaml";

    private const string Labels = "job, namespace, code, severity, chain, node";

    private const string Prefix = "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}";

    private const string OperatorHeader = """
        # Generated from deploy/monitoring/alerts.yaml.
        apiVersion: monitoring.coreos.com/v1
        kind: PrometheusRule
        metadata:
          name: opsync
          labels:
            app.kubernetes.io/part-of: opsync
        spec:
          groups:

        """;

    private static readonly string[] ReleasedAlerts =
    [
        "NodeDown", "NodeLags", "ChainStandsStill", "ChainBehind", "SourceSilent", "Stalled", "NoPeers", "Down", "StoreFull",
        "DiskFills", "ClockOff", "SlowStore", "BudgetFull", "CallersRefused", "Crowded",
    ];

    [Fact]
    public void Troubleshooting_page_lists_every_condition()
    {
        const string path = "docs/reference/troubleshooting.md";
        ILookup<bool, Condition> isNotice = Conditions.All.OrderBy(static c => c.Code, StringComparer.Ordinal)
            .ToLookup(static c => c.Severity == Severity.Notice);
        Expect(path, Split(Read(path), "Conditions.cs. -->\n").Head
            + "\n| Code | Severity | Alert | Meaning and action |\n|---|---|---|---|\n"
            + string.Concat(isNotice[false].Select(RowOf))
            + "\nNotices are only displayed:\n\n| Code | Meaning and action |\n|---|---|\n"
            + string.Concat(isNotice[true].Select(static c => $"| `{c.Code}` | {TextOf(c)} |\n")));
    }

    [Fact]
    public void Prometheus_and_its_operator_have_a_rule_for_every_warning_and_critical_condition()
    {
        string rules = Split(Read(Rules), "opsync-incidents\n    rules:\n").Head
            + string.Concat(Conditions.All.Where(static c => c.Severity > Severity.Notice).Select(RuleOf));
        Expect(Rules, rules);
        Expect(
            "k8s/components/monitoring/alerts.yaml",
            OperatorHeader + string.Concat(Split(rules, "groups:\n").Tail.TrimEnd().Split('\n').Select(static l => $"  {l}\n")));
        Assert.All(ReleasedAlerts, name => Assert.Contains($"- alert: OpSync{name}\n", rules, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_condition_is_used_and_none_is_declared_outside_the_list()
    {
        string code = string.Concat(
            SourceTree.CSharp("src").Where(static f => f.Parts[^1] != "Conditions.cs").Select(static f => f.Text));
        Assert.DoesNotContain("new Condition(", code, StringComparison.Ordinal);
        Assert.All(Conditions.All, c => Assert.True(
            code.Contains($"Conditions.{c.Code}", StringComparison.OrdinalIgnoreCase)
                || code.Contains($"\"{c.Code}\"", StringComparison.Ordinal),
            $"No rule reports {c.Code}."));
    }

    [Fact]
    public void Grafana_dashboard_labels_every_node_state_in_both_panels()
    {
        string dashboard = Read("deploy/monitoring/grafana.json");
        Assert.All(Enum.GetValues<NodeState>(), state => Assert.Equal(2, ValueMapping().Matches(dashboard).Count(
            m => m.Groups[1].Value == $"{state:D}" && m.Groups[2].Value.Replace(" the ", "", StringComparison.Ordinal)
                .Equals($"{state}", StringComparison.OrdinalIgnoreCase)
                && m.Index < dashboard.IndexOf("\"Chains\"", StringComparison.Ordinal))));
    }

    private static string RowOf(Condition c) =>
        $"| `{c.Code}` | "
        + $"{c.Severity.ToString().ToLowerInvariant()}{(c.CriticalWhen is { } when ? $"; critical when {when}" : "")}"
        + $"{(c.NoticeWhen is { } minor ? $"; notice when {minor}" : "")} | "
        + $"`{c.Alert}` | {TextOf(c)} |\n";

    private static string TextOf(Condition c) => AsMarkdown($"{c.Summary} {c.Advice}");

    /// <summary>The one-minute range keeps an alert firing for as long as OpSync delays the incident's resolution.</summary>
    /// <remarks>The label repeats that of the series, because promtool rejects rules with the same name and labels.</remarks>
    private static string RuleOf(Condition c) => $$$"""
              - alert: {{{c.Alert}}}
                expr: max by ({{{Labels}}}) (max_over_time(opsync_incidents{code="{{{c.Code}}}"{{{FilterOf(c)}}}}[1m]))
                labels: { code: {{{c.Code}}} }
                annotations:
                  summary: "{{{Prefix}}}{{{AsYaml(c.Summary)}}}"
                  description: "{{{AsYaml(c.Advice)}}}"

        """;

    private static string FilterOf(Condition c) => c.NoticeWhen is null ? "" : ",severity!=\"notice\"";

    private static string AsMarkdown(string text) => Quoted().Replace(text, "`$1`");

    private static string AsYaml(string text) => text.Replace("\"", "\\\"", StringComparison.Ordinal);

    private static string Read(string path) => File.ReadAllText(RepositoryRoot.Combine(path));

    private static (string Head, string Tail) Split(string text, string marker)
    {
        Assert.Contains(marker, text, StringComparison.Ordinal);
        int end = text.IndexOf(marker, StringComparison.Ordinal) + marker.Length;
        return (text[..end], text[end..]);
    }

    private static void Expect(string path, string generated)
    {
        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
            File.WriteAllText(RepositoryRoot.Combine(path), generated);
        Assert.True(Read(path) == generated, $"{path} is out of date. Run this test with OPSYNC_WRITE_DOCS=1.");
    }

    [GeneratedRegex(@"(?<!\w)'([^']+)'(?!\w)")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"""(\d)"": \{""text"": ""([a-z ]+)""")]
    private static partial Regex ValueMapping();
}
