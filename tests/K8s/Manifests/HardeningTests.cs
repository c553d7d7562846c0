using System.Globalization;
using System.Text.Json.Nodes;
using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.K8s.Charts;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Security settings, grace periods and resource limits of every pod.</summary>
public sealed class HardeningTests
{
    /// <summary>A process exits within 10 s of SIGTERM (docs/reference/cli.md); the margin is for a slow node.</summary>
    private const int StopSeconds = 10, SpareSeconds = 5;

    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Every_pod_runs_without_privilege(string values)
    {
        Manifest[] workloads = [.. Chart.Render(values).Where(o => o.Pod is not null)];

        Assert.NotEmpty(workloads);
        Assert.All(workloads, workload =>
        {
            JsonObject pod = workload.Pod!;
            Assert.True(pod["securityContext"]!["runAsNonRoot"]!.GetValue<bool>());
            Assert.NotEqual(0L, pod["securityContext"]!["runAsUser"]!.GetValue<long>());
            Assert.Equal("RuntimeDefault", pod["securityContext"]!["seccompProfile"]!["type"]!.ToString());
            Assert.DoesNotContain(pod, f => f.Key.StartsWith("host", StringComparison.Ordinal));
            Assert.DoesNotContain(workload.Volumes, v => v.ContainsKey("hostPath"));
            Assert.False(pod["enableServiceLinks"]!.GetValue<bool>());
            Assert.False(pod["automountServiceAccountToken"]!.GetValue<bool>());
        });
        Assert.All(workloads.SelectMany(w => w.Containers), container =>
        {
            JsonNode context = container["securityContext"]!;
            Assert.True(context["readOnlyRootFilesystem"]!.GetValue<bool>());
            Assert.False(context["allowPrivilegeEscalation"]!.GetValue<bool>());
            Assert.Equal("ALL", Assert.Single(context["capabilities"]!["drop"]!.AsArray())!.ToString());
            Assert.NotNull(container["resources"]!["requests"]!["cpu"]);
            Assert.NotNull(container["resources"]!["limits"]!["memory"]);
            Assert.Null(container["resources"]!["limits"]!["cpu"]);
            Assert.Matches(@"^[a-z./-]+:[0-9]+\.[0-9]+[a-z0-9.-]*$", container["image"]!.ToString());
        });
    }

    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Every_service_has_probes_and_a_sufficient_termination_grace_period(string values)
    {
        Manifest[] services =
        [
            .. Chart.Render(values)
                .Where(o => o.Kind is "StatefulSet" or "Deployment" && o.Name != "opsync-postgres")
        ];

        Assert.NotEmpty(services);
        Assert.All(services, service =>
        {
            JsonObject container = Assert.Single(service.Containers);
            Assert.Equal("/readyz/reads", container["readinessProbe"]!["httpGet"]!["path"]!.ToString());
            Assert.All(
                new[] { "startupProbe", "livenessProbe" },
                p => Assert.Equal("/healthz", container[p]!["httpGet"]!["path"]!.ToString()));
            long preStop = container["lifecycle"]!["preStop"]!["sleep"]!["seconds"]!.GetValue<long>();
            Assert.True(service.Pod!["terminationGracePeriodSeconds"]!.GetValue<long>() >= preStop + StopSeconds + SpareSeconds);
        });
    }

    [Theory]
    [InlineData("cluster", "opsync-silo")]
    [InlineData("pair", "opsync")]
    public void Disruption_budget_protects_unready_pods_that_drive_clients(string values, string name)
    {
        Manifest budget = Assert.Single(Chart.Render(values), o => o.Kind == "PodDisruptionBudget" && o.Name == name);
        Assert.Equal("IfHealthyBudget", budget.Node["spec"]!["unhealthyPodEvictionPolicy"]!.ToString());
    }

    [Fact]
    public void Memory_limits_cover_the_configured_memory_budgets()
    {
        IReadOnlyList<Manifest> objects = Chart.Render("production");
        JsonNode settings = Chart.ConfigOf(objects);
        RpcLimits rpc = new();
        long gateway = new GatewayLimits().BlockBytesMax + rpc.BodiesBytesMax + rpc.AnswersBytesMax;

        Assert.Null(settings["http"]!["limits"]);
        AssertRoom("StatefulSet opsync-silo", settings["memoryBudgetMib"]!.GetValue<long>() << 20);
        AssertRoom("Deployment opsync-gateway", gateway);

        // .NET caps its heap at 75% of the limit, and a process needs 200 MB beyond its budget.
        void AssertRoom(string workload, long accounted)
        {
            string limit = objects.Single(o => o.ToString() == workload)
                .Containers.Single()["resources"]!["limits"]!["memory"]!.ToString();
            Assert.True(Bytes(limit) * 3 / 4 >= accounted + 200_000_000, $"{workload}: {limit}");
        }
    }

    private static long Bytes(string quantity) =>
        long.Parse(quantity[..^2], CultureInfo.InvariantCulture) << (quantity[^2..] switch
        {
            "Mi" => 20,
            "Gi" => 30,
            _ => throw new InvalidDataException(quantity),
        });
}
