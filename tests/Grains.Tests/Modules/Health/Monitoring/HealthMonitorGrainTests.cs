using System.Text;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Modules.Health;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Notifications;
using OpSync.Modules.Health.Rules;
using OpSync.Modules.Health.Tracking;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Orleans.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Monitoring;

/// <summary>The service monitors itself, reports problems and persists them.</summary>
public sealed class HealthMonitorGrainTests
{
    [Fact]
    public async Task Full_disk_incident_is_in_the_health_status_is_published_and_survives_a_silo_restart()
    {
        Notifier outlet = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Time = PatientTime.ForAllWaits,
            Services = s => s.AddSingleton<IIncidentNotifier>(outlet),
        });

        // An evaluation omits the grains that take too long to activate.
        await TestTime.UntilAsync(world.Grains.GetHealthMonitor().Evaluate, h => h.Text == "Healthy." && outlet.Beats > 0);

        world.Store.Full = "The disk is full.";
        await SiloWorld.UntilAsync(
            async () => !(await world.Grains.GetHealthMonitor().Evaluate()).Ok, "The full disk was not detected.");
        Incident full = Assert.Single((await world.Grains.GetHealthMonitor().Evaluate()).Troubles);
        Assert.Equal(("storeFull", "The disk is full.", TestChain.Id), (full.Code, full.Text, full.ChainId));
        Assert.Equal(full, Assert.Single(outlet.Published));
        Assert.Equal(1, outlet.Beats);

        await world.KillAsync();
        await world.StartSiloAsync();
        Assert.Equal(full.Id, Assert.Single(await world.Grains.GetHealthMonitor().GetIncidents()).Id);
    }

    /// <summary>Version 0.1.0 reported a secret that was pasted in place of its file as a missing file.</summary>
    [Fact]
    public async Task Incidents_stored_with_a_pasted_secret_are_served_and_stored_again_without_it()
    {
        (string Stored, string Served)[] texts =
        [
            ("Its JWT secret is missing: /etc/0x4f1c0d0b0a0908070605 does not exist.",
                "Its JWT secret is missing: /etc/*** does not exist."),
            ("pair.token: /etc/opsync_Zm-vYmFy_ZmvYmFy does not exist.", "pair.token: /etc/*** does not exist."),
            ("nodes[9].jwtSecret: /etc/4f1c0d0b…", "nodes[9].jwtSecret: /etc/***…"),
            ("/etc/-----BEGIN PRIVATE KEY-----\nMIGH/AgEA\n-----END PRIVATE KEY----- does not exist.",
                "/etc/*** does not exist."),
            ("/etc/replica-1-engine-jwt.hex does not exist.", "/etc/replica-1-engine-jwt.hex does not exist."),
        ];
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = PatientTime.ForAllWaits });
        GrainId monitor = world.Grains.GetHealthMonitor().GetGrainId();
        IGrainStorage storage = world.Silos.Services.First().GetRequiredKeyedService<IGrainStorage>(GrainStorageNames.OpSync);
        await world.Grains.GetHealthMonitor().Evaluate();
        GrainState<StateBlob> state = new(new StateBlob());
        await storage.ReadStateAsync("watch", monitor, state);
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        HealthMonitorDocument old = new()
        {
            Incidents =
            [
                .. texts.Select(
                    (t, i) => new Incident { Id = i, Code = "nodeRefusing", Text = t.Stored, Began = now, Ended = now }),
            ],
        };
        state.State = new StateBlob
        {
            Version = 1,
            Json = JsonSerializer.SerializeToUtf8Bytes(old, HealthDocumentJson.Default.HealthMonitorDocument),
        };
        await storage.WriteStateAsync("watch", monitor, state);
        await world.KillAsync();
        await world.StartSiloAsync();

        Incident[] served = await world.Grains.GetHealthMonitor().GetIncidents();

        Assert.Equal(texts.Select(static t => t.Served), served.OrderBy(static i => i.Id).Select(static i => i.Text));
        await world.Silos.Services.First().GetRequiredKeyedService<IGrainStorage>(GrainStorageNames.OpSync)
            .ReadStateAsync("watch", monitor, state);
        Assert.DoesNotContain("4f1c", Encoding.UTF8.GetString(state.State!.Json), StringComparison.Ordinal);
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

        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.Grains.GetHealthMonitor().ReportCertificates(
            [new ExpiringCertificate("rpc.example", TimeProvider.System.GetUtcNow().AddDays(20))]);
        await SiloWorld.UntilAsync(
            async () =>
                (await world.Grains.GetHealthMonitor().Evaluate()).Troubles is [{ Code: "certificateEnds", ChainId: null }],
            "The certificate was not reported.");
    }

    /// <summary>These nodes receive no blocks and belong to no monitored chain.</summary>
    [Fact]
    public async Task Node_of_an_unserved_chain_and_registered_node_without_a_setup_each_raise_an_incident()
    {
        ShiftedTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = time });
        foreach (string name in (string[])["left", "lost"]) await world.Grains.GetNodeRegistry().Add(name);
        await world.Grains.GetNode("left").Configure(
            new NodeSetup { ChainId = 999, Kind = NodeKind.Engine, Url = "http://127.0.0.1:9" });
        string reported = "";
        await SiloWorld.UntilAsync(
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
    public async Task Name_left_by_an_interrupted_command_is_removed_and_its_incident_resolves()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await monitor.World.Grains.GetNodeRegistry().Add("left");

        await monitor.UntilAsync("nodeUnknown resolved");

        Assert.Empty(await monitor.World.Grains.GetNodeRegistry().List());
    }

    [Fact]
    public async Task Status_is_not_healthy_while_the_node_list_is_unreadable()
    {
        ShiftedTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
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
        await SiloWorld.UntilAsync(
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
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.Grains.GetNodeRegistry().Add("away");
        await world.Grains.GetNode("away").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = "http://127.0.0.1:9" });
        await SiloWorld.UntilAsync(
            async () => (await world.Grains.GetHistory(TestChain.Id).Get(1)).Nodes is [{ Name: "away" }], "No sample.");
        Assert.Equal(0, (await world.Grains.GetHistory(TestChain.Id).Get(1)).BlocksPerSecond[^1]);
    }

    [Fact]
    public async Task Undelivered_resolution_is_published_after_a_restart_until_it_is_delivered()
    {
        ShiftedTime time = new(PatientTime.ForAllWaits);
        Notifier notifier = new() { IsDown = true };
        await using SiloWorld world = await SiloWorld.StartAsync(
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

        Task UntilPublishedAsync(Func<IReadOnlyList<Incident>, bool> condition) => SiloWorld.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromSeconds(10));
                await world.Grains.GetHealthMonitor().Evaluate();
                return condition(notifier.Published);
            },
            () => string.Join(", ", notifier.Published));
    }

    [Theory]
    [InlineData(typeof(IHeadGrain))]
    [InlineData(typeof(IChainGrain))]
    [InlineData(typeof(IPrunerGrain))]
    public async Task Incident_stays_open_while_a_grain_of_its_chain_is_unresponsive(Type unresponsive)
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        monitor.World.Store.Full = "The disk is full.";
        await monitor.UntilAsync("storeFull open");

        monitor.Replace = (grain, result) => grain == unresponsive ? throw new TimeoutException() : result;
        for (int i = 0; i < 18; i++) Assert.Contains((await monitor.EvaluateAsync()).Troubles, static t => t.Code == "storeFull");
        Assert.Contains("storeFull open", monitor.Published);

        (monitor.Replace, monitor.World.Store.Full) = (null, null);
        await monitor.UntilAsync("storeFull resolved");
    }

    [Theory]
    [InlineData(typeof(INodeGrain))]
    [InlineData(typeof(INodeRegistryGrain))]
    public async Task Node_incident_stays_open_while_the_status_of_the_node_is_unavailable(Type unresponsive)
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await monitor.World.Grains.GetNodeRegistry().Add("n");
        await monitor.World.Grains.GetNode("n").Configure(
            new NodeSetup { ChainId = 999, Kind = NodeKind.Engine, Url = engine.Url.ToString() });
        await monitor.UntilAsync("nodeStopped open");

        monitor.Replace = (grain, result) => grain == unresponsive ? throw new TimeoutException() : result;
        for (int i = 0; i < 18; i++) await monitor.EvaluateAsync();
        Assert.Equal(["nodeStopped open", "nodeUnknown open"], monitor.Published);
    }

    [Fact]
    public async Task Incident_is_published_as_open_after_a_restart_only_if_it_still_applies()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        monitor.World.Prepare = static store => store.Full = "The disk is full.";
        monitor.World.Store.Full = "The disk is full.";
        await monitor.World.Grains.GetHealthMonitor().ReportConfiguration(new ConfigReloadStatus("", "Bad.", [], []));
        await monitor.UntilAsync("storeFull open", "configurationMistake open");

        await monitor.World.KillAsync();
        monitor.Notifier.Published = [];
        await monitor.World.StartSiloAsync();
        await SiloWorld.UntilAsync(
            async () =>
            {
                await monitor.EvaluateAsync();
                Assert.DoesNotContain("configurationMistake open", monitor.Published);
                return monitor.Published.Contains("configurationMistake resolved");
            },
            "The incident was not resolved.");
        Assert.Contains("storeFull open", monitor.Published);
    }

    [Fact]
    public async Task Incident_of_a_hanging_client_stays_open_after_a_restart_while_the_next_call_is_pending()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await monitor.World.Grains.GetNodeRegistry().Add("n");
        await monitor.World.Grains.GetNode("n").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = engine.Url.ToString() });
        Report(NodeState.Unreachable, rate: 0);
        await monitor.UntilAsync("nodeUnreachable open");

        await monitor.World.KillAsync();
        Report(NodeState.Syncing, rate: 0);
        await monitor.World.StartSiloAsync();
        for (int i = 0; i < 18; i++) await monitor.EvaluateAsync();
        Assert.DoesNotContain("nodeUnreachable resolved", monitor.Published);
        Report(NodeState.Syncing, rate: 1);
        await monitor.UntilAsync("nodeUnreachable resolved");

        void Report(NodeState state, double rate) => monitor.Replace = (_, result) =>
            result is NodeReport node ? node with { State = state, HasSlowCall = true, BlocksPerSecond = rate } : result;
    }

    [Fact]
    public async Task Stalled_safe_head_and_crash_loop_are_published()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await monitor.World.Grains.GetNodeRegistry().Add("n");
        await monitor.World.Grains.GetNode("n").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = engine.Url.ToString() });
        monitor.Replace = static (_, result) => result switch
        {
            HeadsReport heads => heads with { Unsafe = At(1_000_000), Safe = At(1) },
            NodeReport node => node with { RecentRestarts = 3 },
            _ => result,
        };
        await monitor.UntilAsync("safeHeadStalled open", "nodeCrashLoop open");

        static Head At(ulong number) => new(new L2BlockRef(new(number, default), default, 0, null, 0), default, default);
    }

    [Fact]
    public async Task Node_whose_own_op_node_has_stopped_deriving_is_published()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await monitor.World.Grains.GetNodeRegistry().Add("n");
        await monitor.World.Grains.GetNode("n").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = engine.Url.ToString() });
        Head safe = new(new L2BlockRef(new(10_000, default), default, 0, null, 0), default, default);
        ulong tip = 10_000;
        monitor.Replace = (_, result) => result switch
        {
            HeadsReport heads =>
                heads with { Safe = safe, Unsafe = safe with { Block = safe.Block with { Id = new(tip += 5, default) } } },
            NodeReport node => node with { State = NodeState.Standby, LateSeconds = 0, DrivenBy = null, Safe = new(1, default) },
            _ => result,
        };

        for (int i = 0; i < 60; i++) await monitor.EvaluateAsync();

        await monitor.UntilAsync("nodeNotDeriving open");
    }

    [Fact]
    public async Task Chain_whose_only_replica_is_drained_has_a_critical_incident_until_the_undrain()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await monitor.World.Grains.GetNodeRegistry().Add("n");
        await monitor.World.Grains.GetNode("n").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = engine.Url.ToString() });
        monitor.Replace = static (_, result) => result switch
        {
            HeadsReport heads => heads with { State = FollowState.Live },
            NodeReport node => node with { State = NodeState.AtTip, IsSilent = false, Head = new(1, default), LateSeconds = 0 },
            _ => result,
        };

        await monitor.World.Grains.GetFleet().SetDrained("n", true);
        await monitor.UntilAsync("noReplicaServing open");

        await monitor.World.Grains.GetFleet().SetDrained("n", false);
        await monitor.UntilAsync("noReplicaServing resolved");
    }

    [Fact]
    public async Task Database_outage_is_the_only_incident_is_published_without_a_write_and_is_stored_afterward()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        await monitor.EvaluateAsync();
        monitor.Cluster = new ClusterSnapshot(IsDatabaseDown: true);
        monitor.FrozenWrites = new TaskCompletionSource();
        monitor.Replace = static (grain, result) => grain == typeof(IChainGrain) ? throw new TimeoutException() : result;
        await monitor.UntilAsync("databaseUnavailable open");
        for (int i = 0; i < 9; i++) await monitor.EvaluateAsync();
        Assert.Equal(["databaseUnavailable open"], monitor.Published);

        monitor.Replace = null;
        monitor.FrozenWrites = null;
        monitor.Cluster = new ClusterSnapshot();
        await SiloWorld.UntilAsync(async () => (await monitor.EvaluateAsync()).Ok, "The incident did not clear.");
        await monitor.World.KillAsync();
        await monitor.World.StartSiloAsync();
        Assert.Equal("databaseUnavailable", Assert.Single(await monitor.World.Grains.GetHealthMonitor().GetIncidents()).Code);
    }

    [Fact]
    public async Task Outage_that_the_monitor_has_missed_is_published_as_resolved_and_stored()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        PastOutage outage = PastOutage.OfAllSilos(monitor.Now.AddSeconds(-77), monitor.Now, wasGraceful: false);
        monitor.Cluster = new ClusterSnapshot { PastOutages = [outage] };
        await monitor.UntilAsync("siloLost resolved");

        monitor.Cluster = new ClusterSnapshot();
        await monitor.World.KillAsync();
        await monitor.World.StartSiloAsync();
        Incident stored = Assert.Single(await monitor.World.Grains.GetHealthMonitor().GetIncidents());
        Assert.Equal((outage.Began, outage.Ended), (stored.Began, stored.Ended!.Value));
    }

    [Fact]
    public async Task Incident_is_published_while_its_write_hangs()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        monitor.FrozenWrites = new TaskCompletionSource();
        monitor.World.Store.Full = "The disk is full.";
        await monitor.UntilAsync("storeFull open");
        monitor.FrozenWrites.SetResult();
    }

    [Fact]
    public async Task Pending_call_is_not_repeated_until_it_ends_or_the_cluster_changes()
    {
        await using TestMonitor monitor = await TestMonitor.StartAsync();
        TaskCompletionSource slow = new(TaskCreationOptions.RunContinuationsAsynchronously);
        monitor.StoreCallDelay = slow.Task;
        await TestTime.UntilAsync(monitor.EvaluateAsync, _ => monitor.DelayedStoreCalls > 0);
        for (int i = 0; i < 2; i++) await monitor.EvaluateAsync();
        Assert.Equal(1, monitor.DelayedStoreCalls);

        monitor.Cluster = new ClusterSnapshot(IsDatabaseDown: true);
        await monitor.EvaluateAsync();
        monitor.Cluster = new ClusterSnapshot();
        await monitor.EvaluateAsync();
        Assert.Equal(2, monitor.DelayedStoreCalls);

        slow.SetResult();
        await monitor.EvaluateAsync();
        monitor.World.Store.Full = "The disk is full.";
        await monitor.UntilAsync("storeFull open");
    }

    /// <summary>A health monitor whose receiver never accepts a notification, so that resolutions stay visible.</summary>
    private sealed class TestMonitor : IOutgoingGrainCallFilter, IClusterStatus, IAsyncDisposable
    {
        private readonly ShiftedTime _time = new();
        private int _delayedStoreCalls;

        public SiloWorld World { get; private set; } = null!;

        public Notifier Notifier { get; } = new() { IsDown = true };

        /// <summary>Replaces the responses to the monitor's calls, by grain interface.</summary>
        public Func<Type?, object?, object?>? Replace { get; set; }

        public DateTimeOffset Now => _time.GetUtcNow();

        public ClusterSnapshot Cluster { get; set; } = new();

        /// <summary>The monitor's calls to the pruner wait for this task, and meanwhile its waits time out quickly.</summary>
        public Task StoreCallDelay { get; set; } = Task.CompletedTask;

        public int DelayedStoreCalls => Volatile.Read(ref _delayedStoreCalls);

        /// <summary>If set, the monitor's writes hang until it completes, and store nothing.</summary>
        public TaskCompletionSource? FrozenWrites { get; set; }

        public string[] Published =>
            [.. Notifier.Published.Select(static i => $"{i.Code} {(i.Ended is null ? "open" : "resolved")}")];

        public static async Task<TestMonitor> StartAsync()
        {
            TestMonitor monitor = new();
            monitor.World = await SiloWorld.StartAsync(new WorldOptions
            {
                Time = monitor._time,
                Services = monitor.AddTo,
            });
            return monitor;
        }

        /// <summary>Advances the clock by 10 s and evaluates.</summary>
        public Task<HealthSummary> EvaluateAsync()
        {
            _time.Skip(TimeSpan.FromSeconds(10));
            return World.Grains.GetHealthMonitor().Evaluate();
        }

        public Task UntilAsync(params string[] expected) => SiloWorld.UntilAsync(
            async () =>
            {
                await EvaluateAsync();
                return expected.All(Published.Contains);
            },
            () => string.Join(", ", Published));

        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            bool isStoreCall = context.InterfaceMethod.DeclaringType == typeof(IPrunerGrain);
            if (isStoreCall && !StoreCallDelay.IsCompleted && context.SourceContext?.GrainInstance is HealthMonitorGrain)
            {
                Interlocked.Increment(ref _delayedStoreCalls);
                await StoreCallDelay;
            }

            await context.Invoke();
            if (Replace is { } replace && context.SourceContext?.GrainInstance is HealthMonitorGrain)
                context.Result = replace(context.InterfaceMethod.DeclaringType, context.Result);
        }

        /// <summary>The monitor calls this while it waits for a grain, so a skip ends that wait.</summary>
        public ClusterSnapshot GetSnapshot()
        {
            if (!StoreCallDelay.IsCompleted) _time.Skip(TimeSpan.FromSeconds(3));
            return Cluster;
        }

        public ValueTask DisposeAsync() => World.DisposeAsync();

        private void AddTo(IServiceCollection services)
        {
            services.AddSingleton<IIncidentNotifier>(Notifier);
            services.AddSingleton<IOutgoingGrainCallFilter>(this);
            services.AddSingleton<IClusterStatus>(this);
            ServiceDescriptor storage = services.Last(
                static d => d.ServiceType == typeof(IGrainStorage) && GrainStorageNames.OpSync.Equals(d.ServiceKey));
            services.AddKeyedSingleton(GrainStorageNames.OpSync, StubProxy.Over(
                (IGrainStorage)storage.KeyedImplementationInstance!,
                (method, args) =>
                    method.Name == nameof(IGrainStorage.WriteStateAsync) && args[0] is "watch" ? FrozenWrites?.Task : null));
        }
    }

    private sealed class Notifier : IIncidentNotifier
    {
        public int Beats { get; private set; }

        public bool IsDown { get; set; }

        public IReadOnlyList<Incident> Published { get; set; } = [];

        public void SendHeartbeat() => Beats++;

        public IReadOnlySet<long> Publish(
            IReadOnlyList<Incident> incidents, HealthSummary health, Dictionary<string, long[]>? accepted)
        {
            Published = incidents;
            return incidents.Where(_ => IsDown).Select(static i => i.Id).ToHashSet();
        }
    }
}
