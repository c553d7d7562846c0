using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Nodes;
using OpSync.Cli.Server;
using OpSync.Cli.Status;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Model;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Status;

/// <c>opsync status</c> starts with the health checks, shows nodes before chains, and ends with the health status.
public sealed class StatusTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 9, 0, 0, TimeSpan.Zero);

    private static readonly Incident Unreachable = new()
    {
        Id = 17,
        Code = "nodeUnreachable",
        Level = Severity.Critical,
        ChainId = 7_735_701,
        Node = "node-2",
        Text = "It does not answer: connection refused.",
        Advice = "Start it, or correct its address.",
        Began = Now.AddMinutes(-4),
    };

    private static readonly Incident Behind = new()
    {
        Id = 18,
        Code = "nodeBehind",
        Level = Severity.Notice,
        ChainId = 7_735_701,
        Node = "engine-1",
        Text = "It catches up: about 12 min left.",
        Began = Now.AddMinutes(-1),
    };

    [Theory]
    [InlineData(80)]
    [InlineData(140)]
    [InlineData(null)]
    public void Problems_are_listed_last_with_advice(int? width)
    {
        IReadOnlyList<string> lines = Draw(width, Unreachable, Behind);
        string text = string.Join(' ', lines.Select(static l => l.Trim()));

        Assert.All(lines, l => Assert.True(width is null || l.Length <= width, l));
        Assert.True(text.IndexOf("engine-1", StringComparison.Ordinal) < text.IndexOf("samples", StringComparison.Ordinal));
        Assert.Contains(
            "Unhealthy: 1 problem. node-2: It does not answer: connection refused. Start it, or correct its address. "
            + "(nodeUnreachable, for 4 min 0 s) "
            + "Notice: engine-1: It catches up: about 12 min left.", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Incident_supersedes_only_the_passing_checks_of_its_nodes()
    {
        CheckResult stall = new("nodes a and b", Severity.Warning, "Stalled.") { Nodes = ["a", "b"] };
        CheckResult probe = new("node b", null, "At block 7.");
        Assert.True(probe.IsSupersededBy(stall));
        Assert.False((probe with { About = "node c" }).IsSupersededBy(stall));
        Assert.False((probe with { Level = Severity.Critical }).IsSupersededBy(stall));
    }

    [Fact]
    public void Status_ends_with_Healthy_when_the_only_incident_is_a_notice() => Assert.Equal("Healthy.", Draw(80, Behind)[^1]);

    [Fact]
    public void Doctor_reports_the_services_problems_and_its_healthy_checks()
    {
        (StatusJson status, NodeReport[] nodes) = Read(Unreachable);
        ChainDetailJson detail = Answer(GatewayJson.Default.ChainDetailJson, "GET /v1/chains/samples");

        IReadOnlyList<CheckResult> checks = ServiceChecks.Evaluate(status, nodes, [detail]);

        Assert.Equal(("node node-2", Severity.Critical), (checks[0].About, checks[0].Level));
        Assert.Contains(checks, static t => t is { About: "node engine-1", Level: null });
        Assert.Single(checks, static t => t.About.Contains("node-2", StringComparison.Ordinal));
    }

    [Fact]
    public void Doctor_fails_for_a_source_that_has_stopped_deriving_even_before_its_incident_opens()
    {
        const string problem = "the source responds, but has stopped deriving blocks from L1";
        (StatusJson status, NodeReport[] nodes) = Read();
        ChainDetailJson detail = Answer(GatewayJson.Default.ChainDetailJson, "GET /v1/chains/samples") with
        {
            Sources = [new SourceJson { Kind = "opNode", Host = "a:9545", Problem = problem }],
        };

        CheckResult check = Assert.Single(
            ServiceChecks.Evaluate(status, nodes, [detail]), static t => t.About == "source a:9545");

        Assert.Equal((Severity.Warning, $"The source has a problem: {problem}."), (check.Level, check.FullText));
    }

    /// <summary>After a restart, the incident stays open while the source's own status has no problem yet.</summary>
    [Fact]
    public void Doctor_lists_the_stopped_source_of_each_chain_once_as_a_failure()
    {
        ChainDetailJson sample = Answer(GatewayJson.Default.ChainDetailJson, "GET /v1/chains/samples");
        (StatusJson status, _) = Read(Stopped(1), Stopped(2));

        IReadOnlyList<CheckResult> checks = ServiceChecks.Evaluate(status, [], [Chain(1), Chain(2)]);

        Assert.Equal([Stopped(1).Text, Stopped(2).Text], checks.Select(static c => c.Text));

        ChainDetailJson Chain(ulong id) => sample with
        {
            Chain = sample.Chain with { ChainId = id },
            Sources = [sample.Sources[0] with { Host = $"10.0.0.{id}:9545", Problem = null }],
        };

        static Incident Stopped(ulong id) => Unreachable with
        {
            Code = Conditions.SourceStopped.Code,
            Cause = 1,
            ChainId = id,
            Node = null,
            Text = $"10.0.0.{id}:9545: The source responds, but is still not deriving blocks from L1.",
        };
    }

    [Fact]
    public void Doctor_advises_a_running_service_of_a_missing_source_and_a_missing_Engine_API()
    {
        (StatusJson status, NodeReport[] nodes) = Read();
        ChainDetailJson detail = Answer(GatewayJson.Default.ChainDetailJson, "GET /v1/chains/samples") with { Sources = [] };

        IReadOnlyList<CheckResult> checks = ServiceChecks.Evaluate(status, nodes, [detail]);

        Assert.Contains(checks, static c => c.FullText.Contains("chains[].source", StringComparison.Ordinal));
        Assert.Contains(checks, static c => c is { About: "op-node node-2", Level: Severity.Notice });
    }

    [Fact]
    public void Status_shows_the_evidence_of_each_source_and_doctor_advises_the_safe_head_database()
    {
        SourceReport proving = new(SourceKind.OpNode, "a:9545", null, null) { HasProof = true };
        HeadsReport heads = HeadsReport.Of(10, 1, FollowState.Live) with
        {
            Sources = [proving, proving with { Host = "b:9545", HasProof = false, LacksSafeHeadDatabase = true }],
        };
        (StatusJson status, NodeReport[] nodes) = Read();
        SourceJson[] sources = status.Chains[0].WithHeads(heads, Networks.OpMainnet, Now).Sources!;
        status = status with { Chains = [status.Chains[0] with { Sources = sources }] };
        ChainDetailJson detail = Answer(GatewayJson.Default.ChainDetailJson, "GET /v1/chains/samples") with { Sources = sources };

        Assert.Contains(
            "samples: finality by proof from a:9545, inference from b:9545 (no --safedb.path).",
            StatusView.Draw(status, nodes, new StatusLayout(null)));
        CheckResult advice = Assert.Single(
            ServiceChecks.Evaluate(status, nodes, [detail]),
            static t => t.FullText.Contains("--safedb.path", StringComparison.Ordinal));
        Assert.Equal(("source b:9545", Severity.Notice), (advice.About, advice.Level));
    }

    [Fact]
    public void Doctor_reports_a_rejected_proof_as_a_notice()
    {
        HeadsReport heads = HeadsReport.Of(10, 1, FollowState.Live) with
        {
            Sources = [new(SourceKind.OpNode, "a:9545", null, null) { ProofProblem = "its block is on another branch" }],
        };
        (StatusJson status, NodeReport[] nodes) = Read();
        SourceJson[] sources = status.Chains[0].WithHeads(heads, Networks.OpMainnet, Now).Sources!;
        ChainDetailJson detail = Answer(GatewayJson.Default.ChainDetailJson, "GET /v1/chains/samples") with { Sources = sources };

        CheckResult check = Assert.Single(
            ServiceChecks.Evaluate(status, nodes, [detail]), static t => t.About == "source a:9545");

        Assert.Equal(Severity.Notice, check.Level);
        Assert.EndsWith("its block is on another branch.", check.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Human_readable_log_line_has_a_time_and_a_message()
    {
        using StringWriter output = new();
        LogEntry<string> entry = new(
            LogLevel.Warning, "OpSync.Modules.Heads.Polling", new EventId(5015), "The source does not answer", null,
            static (s, _) => s);
        new PlainFormatter(TimeProvider.System).Write(entry, null, output);
        Assert.Matches("^[0-9]{2}:[0-9]{2}:[0-9]{2}  warning: The source does not answer\n$", output.ToString());
    }

    [Theory]
    [InlineData(NodeState.Starting, false)]
    [InlineData(NodeState.Unreachable, true)]
    public void Added_node_is_described_as_failing_only_after_a_failure(NodeState state, bool isFailure)
    {
        NodeReport node = new() { Name = "n", ChainId = 10, Address = "", State = state };
        Assert.Equal(isFailure, NodeAddCommand.DescribeResult(node)!.Contains(", but ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0, "0 peers")]
    [InlineData(1, "1 peer")]
    public void Noun_agrees_with_its_count(int count, string text) => Assert.Equal(text, Plural.Of(count, "peer"));

    private static IReadOnlyList<string> Draw(int? width, params Incident[] incidents)
    {
        (StatusJson status, NodeReport[] nodes) = Read(incidents);
        return StatusView.Draw(status, nodes, new StatusLayout(width));
    }

    private static (StatusJson, NodeReport[]) Read(params Incident[] incidents)
    {
        HealthSummary verdict = new() { Count = incidents.Count(static t => t.Level > Severity.Notice), Troubles = incidents };
        return (
            Answer(GatewayJson.Default.StatusJson, "GET /v1/status") with { Verdict = verdict, Now = Now },
            Answer(GatewayJson.Default.NodePage, "GET /v1/nodes").Items);
    }

    /// <summary>Returns a recorded gateway response.</summary>
    private static T Answer<T>(System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> type, string request)
    {
        string[] lines = File.ReadAllLines(RepositoryRoot.Combine("tests", "Vectors", "rest", "answers.txt"));
        return JsonSerializer.Deserialize(lines[Array.IndexOf(lines, request + " 200") + 1], type)!;
    }
}
