using System.Text.RegularExpressions;
using OpSync.Contracts.Monitoring;
using OpSync.Conventions.Sources;
using OpSync.Model;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Documents;

/// <summary>The runbooks, the alert rules and the Grafana dashboard agree with <see cref="Conditions"/>.</summary>
public sealed partial class ConditionTests
{
    private const string Rules = "deploy/monitoring/alerts.yaml";

    private const string KubernetesRules = "deploy/monitoring/alerts-kubernetes.yaml";

    private const string RunbookIndex = "docs/runbooks/README.md";

    private const string Labels = "job, namespace, code, severity, chain, node";

    private const string Prefix = "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}";

    private static readonly string[] ReleasedAlerts =
    [
        "NodeDown", "NodeLags", "ChainStandsStill", "ChainBehind", "SourceSilent", "Stalled", "NoPeers", "Down", "StoreFull",
        "DiskFills", "ClockOff", "SlowStore", "BudgetFull", "CallersRefused", "Crowded",
    ];

    [Fact]
    public void Every_condition_has_exactly_one_runbook() => Assert.All(Conditions.All, static c => RunbookOf(c.Code));

    [Fact]
    public void Runbooks_describe_their_conditions_and_have_the_four_sections() => Assert.All(Runbooks(), static path =>
    {
        Expect(path, IncidentItem().Replace(Read(path), static m => ItemOf(
            Conditions.Find(m.Groups[1].Value) ?? throw new InvalidDataException($"Unknown incident code in '{m.Value}'."))));
        Assert.Equal(
            ["## Meaning", "## Impact", "## Diagnosis", "## Mitigation"],
            Read(path).Split('\n').Where(static l => l.StartsWith("## ", StringComparison.Ordinal)));
    });

    [Fact]
    public void Runbook_index_lists_every_runbook_with_its_codes() => Expect(
        RunbookIndex, Split(Read(RunbookIndex), "ConditionTests. -->\n").Head + "\n" + string.Concat(
            from path in Runbooks()
            let title = Read(path).Split('\n')[0].TrimStart('#', ' ')
            let codes = string.Join(", ", IncidentItem().Matches(Read(path)).Select(static m => $"`{m.Groups[1].Value}`"))
            select $"- [{title}]({Path.GetFileName(path)}){(codes.Length > 0 ? ": " : "")}{codes}\n"));

    [Theory]
    [InlineData(Rules)]
    [InlineData(KubernetesRules)]
    public void Every_alert_links_to_a_runbook_that_names_it(string file) => Assert.All(
        Read(file).Split("- alert: ").Skip(1), static rule =>
        {
            string runbook = Split(rule, "runbook_url: ").Tail.Split('\n')[0];
            Assert.Contains(runbook, Runbooks());
            Assert.Contains($"`{rule.Split('\n')[0]}`", Read(runbook), StringComparison.Ordinal);
        });

    [Fact]
    public void Prometheus_has_a_rule_for_every_warning_and_critical_condition()
    {
        string rules = Split(Read(Rules), "opsync-incidents\n    rules:\n").Head
            + string.Concat(Conditions.All.Where(static c => c.Severity > Severity.Notice).Select(RuleOf));
        Expect(Rules, rules);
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

    private static IEnumerable<string> Runbooks() =>
        SourceTree.Below("docs/runbooks", ".md").Select(static f => f.Path).Where(static path => path != RunbookIndex);

    private static string RunbookOf(string code)
    {
        string[] paths = [.. Runbooks().Where(path => IncidentItem().Matches(Read(path)).Any(m => m.Groups[1].Value == code))];
        Assert.True(
            paths.Length == 1,
            $"{code} is in {paths.Length} runbooks. Add the line \"- `{code}`\" under \"Meaning\" of one page in docs/runbooks, "
                + "and run this test with OPSYNC_WRITE_DOCS=1.");
        return paths[0];
    }

    private static string ItemOf(Condition c) =>
        $"- `{c.Code}`{(c.Severity > Severity.Notice ? $", `{c.Alert}`" : "")} ({c.Severity.ToString().ToLowerInvariant()}"
        + $"{(c.CriticalWhen is { } when ? $"; critical when {when}" : "")}"
        + $"{(c.NoticeWhen is { } minor ? $"; notice when {minor}" : "")}): {AsMarkdown(c.Summary)}";

    /// <summary>The one-minute range keeps an alert firing for as long as OpSync delays the incident's resolution.</summary>
    /// <remarks>The label repeats that of the series, because promtool rejects rules with the same name and labels.</remarks>
    private static string RuleOf(Condition c) => $$$"""
              - alert: {{{c.Alert}}}
                expr: max by ({{{Labels}}}) (max_over_time(opsync_incidents{code="{{{c.Code}}}"{{{FilterOf(c)}}}}[1m]))
                labels: { code: {{{c.Code}}} }
                annotations:
                  summary: "{{{Prefix}}}{{{AsYaml(c.Summary)}}}"
                  description: "{{{AsYaml(c.Advice)}}}"
                  runbook_url: {{{RunbookOf(c.Code)}}}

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

    /// <summary>Matches a runbook's list item for an incident code. Alert names begin with a capital letter.</summary>
    [GeneratedRegex(@"^- `([a-z]\w+)`.*$", RegexOptions.Multiline)]
    private static partial Regex IncidentItem();

    [GeneratedRegex(@"(?<!\w)'([^']+)'(?!\w)")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"""(\d)"": \{""text"": ""([a-z ]+)""")]
    private static partial Regex ValueMapping();
}
