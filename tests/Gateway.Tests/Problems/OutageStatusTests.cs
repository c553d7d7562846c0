using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Tests.Kit;
using OpSync.Gateway.Tests.Telemetry;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Problems;

/// <summary>The status and the health checks of nodes while a part of OpSync is down.</summary>
[Collection(nameof(MetricsTests))]   // another gateway that stops would end the process-wide instruments
public sealed class OutageStatusTests
{
    private const string Health = "/v1/nodes/engine-1/health?maxLag=10";

    private static readonly NodeReport Live = new()
    {
        Name = "engine-1",
        ChainId = TestChain.Id,
        Address = "http://engine-1:8551",
        State = NodeState.AtTip,
        Head = new(100, default),
        Top = new(100, default),
        LagSeconds = 1,
    };

    private volatile Task<NodeReport> _node = Task.FromResult(Live);
    private volatile NodeReport[]? _pairNodes;

    /// <summary>If set, calls that need the store fail or hang like this task.</summary>
    private volatile Task? _storeFault;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Health_check_uses_the_last_live_report_until_a_moved_grain_has_polled_its_node()
    {
        await using TestGateway gateway = await OpenAsync();
        await ExpectAsync(gateway, Health, HttpStatusCode.OK, "The node's head is 1 s old");

        _node = Task.FromResult(Live with { State = NodeState.Starting, LagSeconds = 62 });
        await ExpectAsync(gateway, Health, HttpStatusCode.OK, "s ago: The node's head is 1 s old");

        _node = Task.FromResult(Live with { State = NodeState.Syncing, LagSeconds = 62 });
        await ExpectAsync(gateway, Health, HttpStatusCode.ServiceUnavailable, "62 s old");
    }

    [Fact]
    public async Task Checks_pass_while_the_silo_is_down_and_give_the_age_of_the_last_report()
    {
        Task<NodeReport> down = Task.FromException<NodeReport>(new TimeoutException());
        _node = down;
        await using TestGateway gateway = await OpenAsync();
        await ExpectAsync(gateway, Health, HttpStatusCode.OK, "status is unknown");
        await ExpectAsync(gateway, "/v1/nodes/engine-1/alive", HttpStatusCode.OK, "status is unknown");

        _node = Task.FromResult(Live);
        await ExpectAsync(gateway, Health, HttpStatusCode.OK, "The node's head is 1 s old");
        await ExpectAsync(gateway, "/v1/status", HttpStatusCode.OK, "\"state\":\"atTip\"");

        _node = down;
        await ExpectAsync(gateway, Health, HttpStatusCode.OK, "Last known status, from ");
        JsonNode node = (await gateway.GetAsync("/v1/status"))["nodes"]![0]!;
        Assert.Equal(("starting", 100, null), ((string?)node["state"], (int)node["head"]!["number"]!, (double?)node["lag"]));
    }

    [Fact]
    public async Task Unreachable_node_passes_only_while_the_other_instance_of_the_pair_sees_a_recent_head()
    {
        _node = Task.FromResult(Live with { State = NodeState.Unreachable, LagSeconds = 40 });
        await using TestGateway gateway = await OpenAsync();
        NodeReport[]?[] failing = [null, [Live with { State = NodeState.Unreachable }], [Live with { LagSeconds = 11 }]];
        foreach (NodeReport[]? remote in failing)
        {
            _pairNodes = [Live];
            await ExpectAsync(gateway, Health, HttpStatusCode.OK, "Only the other instance");
            _pairNodes = remote;
            string reason = remote is [{ State: NodeState.AtTip }] ? "11 s old" : "The node is unreachable.";
            await ExpectAsync(gateway, Health, HttpStatusCode.ServiceUnavailable, reason);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Status_and_metrics_work_while_the_store_fails_or_hangs(bool hangs)
    {
        Task failure = Task.FromException(new IOException("The database is unreachable."));
        _storeFault = failure;
        await using TestGateway gateway = await OpenAsync();
        await ExpectAsync(gateway, "/v1/status", HttpStatusCode.OK, "Chain status is unavailable.");
        _storeFault = null;
        await ExpectAsync(gateway, "/v1/status", HttpStatusCode.OK, "\"blocks\":5");

        _storeFault = hangs ? new TaskCompletionSource().Task : failure;
        string body = await ExpectAsync(gateway, "/v1/status", HttpStatusCode.OK, "The store or a silo is not responding.");

        JsonNode status = JsonNode.Parse(body)!;
        Assert.Equal(5, (int)status["chains"]![0]!["blocks"]!);
        Assert.Equal("atTip", (string?)status["nodes"]![0]!["state"]);
        Assert.NotNull(status["verdict"]);
        await ExpectAsync(gateway, "/metrics", HttpStatusCode.OK, "opsync_incidents");
    }

    [Fact]
    public async Task Status_names_the_database_while_the_health_monitor_cannot_start()
    {
        IHealthMonitorGrain monitor =
            StubProxy.Of<IHealthMonitorGrain>(static (_, _) => Task.FromException<HealthSummary>(new TimeoutException()));
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: inner =>
            StubProxy.Over(inner, (method, _) => method.ReturnType == typeof(IHealthMonitorGrain) ? monitor : null));
        Assert.Null((await gateway.GetAsync("/v1/status"))["verdict"]);

        Outages outages = gateway.Services.GetRequiredService<Outages>();
        outages.Record(UnavailableComponent.Database);
        outages.Record(UnavailableComponent.Database);

        string body = await ExpectAsync(gateway, "/v1/status", HttpStatusCode.OK, "databaseUnavailable");
        Assert.False((bool)JsonNode.Parse(body)!["verdict"]!["ok"]!);
    }

    [Fact]
    public async Task Liveness_probe_passes_while_the_chain_fails_only_if_the_database_is_the_cause()
    {
        Incident open = new() { Id = 1, Code = "databaseUnavailable", Text = "", Began = default };
        await using TestGateway gateway = await TestGateway.OpenAsync(
            grains: inner => StubProxy.Over(inner, (method, _) => method.ReturnType.Name switch
            {
                nameof(IChainGrain) =>
                    StubProxy.Of<IChainGrain>(static (_, _) => Task.FromException<ChainReport>(new TimeoutException())),
                nameof(IHealthMonitorGrain) =>
                    StubProxy.Of<IHealthMonitorGrain>((_, _) => Task.FromResult(new HealthSummary { Troubles = [open] })),
                _ => null,
            }));
        await gateway.GetAsync("/healthz");
        open = open with { Code = "unreadable" };
        await gateway.GetAsync("/healthz", HttpStatusCode.ServiceUnavailable);
    }

    [Fact]
    public async Task Gateway_is_ready_for_reads_without_the_head_grain_only_during_a_database_outage()
    {
        IHeadGrain heads = StubProxy.Of<IHeadGrain>(static (_, _) => Task.FromException<HeadsReport>(new TimeoutException()));
        await using TestGateway gateway = await TestGateway.OpenAsync(
            grains: inner => StubProxy.Over(inner, (method, _) => method.ReturnType == typeof(IHeadGrain) ? heads : null));
        await gateway.GetAsync("/readyz/reads", HttpStatusCode.ServiceUnavailable);

        gateway.Services.GetRequiredService<Outages>().Record(UnavailableComponent.Database);

        await gateway.GetAsync("/readyz/reads");
    }

    [Fact]
    public async Task Command_that_times_out_reports_that_its_outcome_is_unknown()
    {
        await using TestGateway gateway = await OpenAsync();
        _node = Task.FromException<NodeReport>(new TimeoutException());

        JsonNode problem = await gateway.PostAsync("/v1/nodes/engine-1/pause", "{}", HttpStatusCode.ServiceUnavailable);

        Assert.Equal("unavailable", (string?)problem["code"]);
        Assert.Contains("outcome is unknown", (string?)problem["detail"], StringComparison.Ordinal);
    }

    /// <summary>Polls until the response contains a text, and checks the status code of that response.</summary>
    private static async Task<string> ExpectAsync(TestGateway gateway, string path, HttpStatusCode expected, string text)
    {
        (HttpStatusCode status, string body) = await TestTime.UntilAsync(
            async () =>
            {
                using HttpResponseMessage response = await gateway.Client.GetAsync(path, Token);
                return (response.StatusCode, Body: await response.Content.ReadAsStringAsync(Token));
            },
            response => response.Body.Contains(text, StringComparison.Ordinal));
        Assert.Equal(expected, status);
        return body;
    }

    private static async Task<T?> AfterAsync<T>(Task fault)
    {
        await fault;
        return default;
    }

    /// <summary>Opens a gateway whose timeouts are extended, except while the store hangs.</summary>
    private Task<TestGateway> OpenAsync() => TestGateway.OpenAsync(
        time: new RoutedTime(_ => _storeFault is { IsCompleted: false } ? TimeProvider.System : PatientTime.ForAllWaits),
        grains: inner => StubProxy.Over(StubGrains.Over(inner), (method, args) => method.ReturnType.Name switch
        {
            nameof(INodeGrain) when args[0] is "engine-1" => StubProxy.Of<INodeGrain>((_, _) => _node),
            nameof(IPairReaderGrain) => StubProxy.Of<IPairReaderGrain>((_, _) => Task.FromResult(_pairNodes)),
            nameof(IBlockReaderGrain) when _storeFault is { } fault =>
                StubProxy.Of<IBlockReaderGrain>((_, _) => AfterAsync<BlockRunList>(fault)),
            nameof(IPrunerGrain) when _storeFault is { } fault =>
                StubProxy.Of<IPrunerGrain>((_, _) => AfterAsync<StoreReport>(fault)),
            _ => null,
        }));
}
