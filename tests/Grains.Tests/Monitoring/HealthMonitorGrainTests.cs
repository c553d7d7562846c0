using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Monitoring;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Orleans.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Monitoring;

/// <summary>The service monitors itself, reports problems and persists them.</summary>
public sealed class HealthMonitorGrainTests
{
    [Fact]
    public async Task Full_disk_incident_is_in_the_health_status_is_published_and_survives_a_silo_restart()
    {
        Notifier outlet = new();
        await using World world = await World.StartAsync(new WorldOptions
        {
            Services = s => s.AddSingleton<IIncidentNotifier>(outlet),
        });
        Assert.Equal("All is well.", (await world.Grains.GetHealthMonitor().Evaluate()).Text);

        world.Store.Full = "The disk is full.";
        await World.UntilAsync(
            async () => !(await world.Grains.GetHealthMonitor().Evaluate()).Ok, "The full disk was not detected.");
        Incident full = Assert.Single((await world.Grains.GetHealthMonitor().Evaluate()).Troubles);
        Assert.Equal(("storeFull", "The disk is full.", TestChain.Id), (full.Code, full.Text, full.ChainId));
        Assert.Equal(full, Assert.Single(outlet.Published));
        Assert.Equal(1, outlet.Beats);

        await world.KillAsync();
        await world.StartSiloAsync();
        Assert.Equal(full.Id, Assert.Single(await world.Grains.GetHealthMonitor().GetIncidents()).Id);
    }

    [Fact]
    public async Task Expiring_certificate_is_reported_until_it_is_no_longer_observed()
    {
        FakeTime time = new(new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero));
        CertificateExpiryRules rules = new();
        Assert.Empty(rules.Evaluate(time.GetUtcNow(), time.Elapsed));
        rules.Record(
            [new("rpc.example", time.GetUtcNow().AddDays(20)), new("node.example", time.GetUtcNow().AddDays(-1))], time.Elapsed);
        HealthFinding found = Assert.Single(rules.Evaluate(time.GetUtcNow(), time.Elapsed));
        Assert.Equal(
            (Severity.Critical, "2 certificates need renewal: node.example expired on 2026-11-30; "
                + "rpc.example expires on 2026-12-21."), (found.Level, found.Text));
        time.Advance(TimeSpan.FromMinutes(5));
        Assert.Empty(rules.Evaluate(time.GetUtcNow(), time.Elapsed));

        await using World world = await World.StartAsync();
        await world.Grains.GetHealthMonitor().ReportCertificates(
            [new ExpiringCertificate("rpc.example", TimeProvider.System.GetUtcNow().AddDays(20))]);
        await World.UntilAsync(
            async () =>
                (await world.Grains.GetHealthMonitor().Evaluate()).Troubles is [{ Code: "certificateEnds", ChainId: null }],
            "The certificate was not reported.");
    }

    /// <summary>These nodes receive no blocks and belong to no monitored chain.</summary>
    [Fact]
    public async Task Node_of_an_unserved_chain_and_registered_node_without_a_setup_each_raise_an_incident()
    {
        ShiftedTime time = new();
        await using World world = await World.StartAsync(new WorldOptions { Time = time });
        foreach (string name in (string[])["left", "lost"]) await world.Grains.GetNodeRegistry().Add(name);
        await world.Grains.GetNode("left").Configure(
            new NodeSetup { ChainId = 999, Kind = NodeKind.Engine, Url = "http://127.0.0.1:9" });
        string reported = "";
        await World.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromSeconds(31));
                HealthSummary verdict = await world.Grains.GetHealthMonitor().Evaluate();
                reported = string.Join(", ", verdict.Troubles.Select(static t => $"{t.Node} {t.Code} {t.ChainId}").Order());
                return !verdict.Ok && reported == "left nodeStopped , lost nodeUnknown ";
            },
            () => reported);
    }

    [Fact]
    public async Task Status_is_not_healthy_while_the_node_list_is_unreadable()
    {
        ShiftedTime time = new();
        await using World world = await World.StartAsync(new WorldOptions
        {
            Time = time,
            Services = static services =>
            {
                ServiceDescriptor known = services.Last(
                    static d => d.ServiceType == typeof(IGrainStorage) && GrainStorageNames.OpSync.Equals(d.ServiceKey));
                services.AddKeyedSingleton(GrainStorageNames.OpSync, StubProxy.Over(
                    (IGrainStorage)known.KeyedImplementationInstance!,
                    static (method, args) => method.Name == nameof(IGrainStorage.ReadStateAsync) && args[0] is "nodebook"
                        ? Task.FromException(new IOException("The disk fails.")) : null));
            },
        });
        world.ExpectFaults();
        Assert.NotEqual(HealthState.Well, (await world.Grains.GetHealthMonitor().Evaluate()).State);
        await World.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromSeconds(31));
                return (await world.Grains.GetHealthMonitor().Evaluate())
                    .Troubles.Any(static t => t is { Code: "nodeUnknown", Node: null });
            },
            "No alert was sent.");
    }

    [Fact]
    public async Task History_records_nodes_and_sync_rate()
    {
        await using World world = await World.StartAsync();
        await world.Grains.GetNodeRegistry().Add("away");
        await world.Grains.GetNode("away").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = "http://127.0.0.1:9" });
        await World.UntilAsync(
            async () => (await world.Grains.GetHistory(TestChain.Id).Get(1)).Nodes is [{ Name: "away" }], "No sample.");
        Assert.Equal(0, (await world.Grains.GetHistory(TestChain.Id).Get(1)).BlocksPerSecond[^1]);
    }

    [Fact]
    public async Task Undelivered_resolution_is_published_after_a_restart_until_it_is_delivered()
    {
        ShiftedTime time = new();
        Notifier notifier = new() { IsDown = true };
        await using World world = await World.StartAsync(
            new WorldOptions { Time = time, Services = s => s.AddSingleton<IIncidentNotifier>(notifier) });
        await world.Grains.GetHealthMonitor().ReportConfiguration(new ConfigReloadStatus("", "Bad.", [], []));
        await UntilPublishedAsync(static all => all is [{ Ended: null }]);
        await world.Grains.GetHealthMonitor().ReportConfiguration(new ConfigReloadStatus("", null, [], []));
        await UntilPublishedAsync(static all => all is [{ Ended: not null }]);

        await world.KillAsync();
        notifier.Published = [];
        await world.StartSiloAsync();
        await UntilPublishedAsync(static all => all is [{ Code: "configurationMistake", Ended: not null }]);

        // A wall-clock step must not discard the resolution. The evaluation ends any that began before the step.
        time.SkipWall(TimeSpan.FromDays(2));
        await world.Grains.GetHealthMonitor().Evaluate();
        notifier.Published = [];
        await UntilPublishedAsync(static all => all.Any(static i => i is { Code: "configurationMistake", Ended: not null }));
        time.SkipWall(TimeSpan.FromDays(-2));
        notifier.IsDown = false;
        await UntilPublishedAsync(static all => all is []);

        Task UntilPublishedAsync(Func<IReadOnlyList<Incident>, bool> condition) => World.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromSeconds(10));
                await world.Grains.GetHealthMonitor().Evaluate();
                return condition(notifier.Published);
            },
            () => string.Join(", ", notifier.Published));
    }

    private sealed class Notifier : IIncidentNotifier
    {
        public int Beats { get; private set; }

        public bool IsDown { get; set; }

        public IReadOnlyList<Incident> Published { get; set; } = [];

        public void SendHeartbeat() => Beats++;

        public IReadOnlySet<long> Publish(IReadOnlyList<Incident> incidents, HealthSummary health)
        {
            Published = incidents;
            return incidents.Where(_ => IsDown).Select(static i => i.Id).ToHashSet();
        }
    }
}
