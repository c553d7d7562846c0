using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Modules.Health.Notifications;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Reload;

/// <summary>Hot-reloads the configuration when its files change.</summary>
/// <remarks>
/// <code>
/// files ──► read ──► parse ──► diff ──► apply each step, using the same calls as CLI commands
///                      ├── an invalid chain keeps its settings, and is reported as a problem
///                      ├── an invalid node is only observed, and is reported as a problem
///                      └── any other error is reported as a problem, and only revocations apply
/// </code>
/// </remarks>
internal sealed class ConfigReloader(
    ServiceConfig started, IServiceProvider services, IGrainFactory grains, TimeProvider time, ILogger<ConfigReloader> log)
    : BackgroundService
{
    private const int LoggedNamesMax = 20;
    private const int NodeConcurrencyMax = 16;

    internal static readonly TimeSpan Period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>A new activation of the health monitor shows a problem only once it is reported again.</summary>
    private static readonly TimeSpan StatusInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PeriodMin = TimeSpan.FromMilliseconds(100);

    /// <summary>Debounce delay, long enough for a writer to finish the file.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(300);

    /// <summary>Timeout for writes to a chain's disk, which may hang.</summary>
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Timeout for clearing the report, which must not delay a shutdown during an outage.</summary>
    private static readonly TimeSpan ClearTimeout = TimeSpan.FromSeconds(1);

    private readonly List<ConfigChange> _steps = [];   // pending steps
    // By directory, so that a hung disk blocks only one thread.
    private readonly ConcurrentDictionary<string, Task> _rollupWrites = [];
    private readonly ConcurrentQueue<string> _usersOfPreviousSecrets = [];   // in the current reconcile pass
    private ServiceConfig? _running;                        // null until the first reload
    private ConfigReloadStatus _status = new("", null, [], [.. started.Missing]);
    private IReadOnlyList<ChainConfig>? _savedChains;
    private Task _saving = Task.CompletedTask;
    private bool _hasSaveFailed;
    private ConfigReloadStatus? _lastReported;
    private IReadOnlyList<string> _warnings = [];   // from the last valid configuration
    private long _reportedAt;
    private long _readAt;
    private string? _fault;
    private string? _lostSecrets;
    private IReadOnlyList<string> _withoutSecretFile = [];
    private string? _lostKey;
    private string? _lostClusterSecret;
    private bool _hasFailed;   // in the current reconcile pass

    /// <summary>The configuration that is in effect.</summary>
    public ServiceConfig Running => _running ?? started;

    private ConfigSource Source => started.Source!;

    /// <summary>Null for a gateway, and in a cluster whose keys are derived.</summary>
    private KeyFileMonitor? KeyFile => field ??= !started.DerivesIdentity && services.GetService<SiloSettings>() is { } silo
        ? new KeyFileMonitor(() => CheckKeys(silo), time)
        : null;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        SetFailedChains(started.FailedChains);
        SetFailedNodes(started.FailedNodes);
        await ClearReportAsync();   // that of a previous run that was killed

        // A step's grain calls hang during a database outage, and would use up the time for the shutdown.
        await Loop.RunPeriodicAsync(PeriodMin, time, stop => ReconcileAsync(stop).WaitAsync(stop), LogFailure, stoppingToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        if (_lastReported is not null) await ClearReportAsync();   // the replacement of a gateway's pod has another name
    }

    /// <summary>
    /// Removes this process's problems from a cluster's health monitor, which outlives the process. A failure is ignored, because
    /// the report also expires.
    /// </summary>
    private async Task ClearReportAsync()
    {
        if (started.Role == Role.Up) return;
        await grains.GetHealthMonitor().ReportConfiguration(new ConfigReloadStatus(started.ProcessName, null, [], []))
            .WaitAsync(ClearTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Queues the steps that lead to a valid configuration.</summary>
    internal ConfigDiff QueueSteps(ServiceConfig wanted)
    {
        ConfigDiff changes = ConfigDiff.Find(started, Running, wanted, time);
        _running = changes.Plan;
        _warnings = changes.Warnings;
        _withoutSecretFile = changes.WithoutSecretFile;
        _lostClusterSecret = started.ClusterSecret?.Reveal() is { } secret
            && wanted.ClusterSecret?.Reveal() != secret && wanted.PreviousSecret?.Reveal() != secret
            ? "cluster.secret has changed. After a restart, the silo may be unable to decrypt the nodes that a command added. "
                + "Restore the previous value, or set it as cluster.previousSecret."
            : null;
        SetFailedChains(wanted.FailedChains.UnionBy(FindAwaitingRestart(wanted), static f => f.Label));
        SetFailedNodes(wanted.FailedNodes);
        foreach (ConfigChange step in changes.Steps)
        {
            int at = _steps.FindIndex(s => s.Subject == step.Subject);
            if (at < 0) _steps.Add(step);
            else _steps[at] = step.After(_steps[at]);
        }

        return changes;
    }

    /// <summary>Tries each queued step once.</summary>
    internal async Task ApplyStepsAsync(CancellationToken stop)
    {
        // Remove nodes first, because a new node may use the same client, then configure nodes concurrently. Groups come last,
        // because a group may reuse the name of a removed node.
        _hasFailed = false;
        _usersOfPreviousSecrets.Clear();
        bool hasAssigned = false;
        foreach (IGrouping<int, ConfigChange> phase in _steps.ToArray().GroupBy(PhaseOf).OrderBy(static p => p.Key))
        {
            if (phase.Key > 0 && !hasAssigned)
            {
                await TryAssignClientsAsync(stop);
                hasAssigned = true;
            }

            ConcurrentQueue<ConfigChange> waiting = new(phase);
            int workers = phase.First() is ConfigChange.Node ? NodeConcurrencyMax : 1;
            await Task.WhenAll(Enumerable.Range(0, workers).Select(async _ =>
            {
                while (waiting.TryDequeue(out ConfigChange? step)) await TryAsync(step, stop);
            }));
        }

        if (!_hasFailed) _fault = null;

        // A failed step has not checked its clients.
        if (!_hasFailed || !_usersOfPreviousSecrets.IsEmpty) _lostSecrets = DescribeLostSecrets();
    }

    private string? DescribeLostSecrets() =>
        Incidents.FormatNames(_usersOfPreviousSecrets.Union(_withoutSecretFile).Order(StringComparer.Ordinal)) is not { } names
            ? null
            : $"These clients still use a JWT secret that is no longer in their file: {names}. They will reject OpSync after "
                + "its next restart. Restart them and their op-nodes first, or restore the file.";

    private string? CheckKeys(SiloSettings silo) => started.HasKeyDir
        ? KeyFileMonitor.CheckDirectory(started)
        : KeyFileMonitor.CheckFile(started.KeyFile, silo.Identity.Id);

    /// <summary>Logs a failure once. The failed step keeps being retried.</summary>
    private void LogFailure(Exception fault)
    {
        if (fault.Message != _fault) LogMessages.Warning(log, $"Failed to apply the configuration; retrying: {fault.Message}");
        _fault = fault.Message;
        _hasFailed = true;
    }

    private async Task ReconcileAsync(CancellationToken stop)
    {
        if (_saving.IsCompleted) _saving = SaveChainsAsync(Running, stop);
        await Source.ReloadRequested.WaitAsync(Period, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isRequested = Source.ReloadRequested.IsCompleted;   // an explicit request means that all files are written
        if (Source.HasChanged())
        {
            if (!isRequested)
            {
                do await Task.Delay(DebounceDelay, time, stop);
                while (!Source.ReloadRequested.IsCompleted && Source.HasChanged());
            }

            Read();
        }
        else if (_status.Error is not null && time.GetElapsedTime(_readAt) >= RetryInterval)
        {
            Read(isRetry: true);   // some errors resolve over time, such as a not-yet-valid certificate
        }

        await ApplyStepsAsync(stop);
        IEnumerable<string> staleFiles = StaleMounts.Find(Source.Files, Source.MountInfo);
        string? notApplied = string.Join(' ', _warnings.Concat(staleFiles)) is [_, ..] text ? text : null;
        if (notApplied is not null && notApplied != _status.NotApplied) LogMessages.Warning(log, notApplied);
        _status = _status with { NotApplied = notApplied };
        _lostKey = KeyFile?.Poll();
        await ReportStatusAsync(stop);
    }

    /// <summary>
    /// Applies one step. A failure does not block the other steps, since only one chain's disk may be unavailable.
    /// </summary>
    private async Task TryAsync(ConfigChange step, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        try
        {
            if (!step.AppliesAfterClientRestart)
            {
                await ApplyAsync(step);
                ConfigChange rest = step with { AppliesAfterClientRestart = true };
                lock (_steps) _steps[_steps.IndexOf(step)] = rest;
                step = rest;
            }

            if (step.HasNewSecret && !await RenewAsync(step)) return;
            lock (_steps) _steps.Remove(step);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            lock (_steps) LogFailure(e);
        }
    }

    /// <summary>Moves pauses and drains for all pending steps at once, because the nodes may exchange their clients.</summary>
    private async Task TryAssignClientsAsync(CancellationToken stop)
    {
        ConfigChange[] due = [.. _steps.Where(static s => !s.AppliesAfterClientRestart)];
        ConfigChange.Group[] groups = [.. due.OfType<ConfigChange.Group>()];
        ConfigChange.FailedNodes? failed = due.OfType<ConfigChange.FailedNodes>().SingleOrDefault();
        try
        {
            await services.GetRequiredService<ConfigApplier>().AssignClientsAsync(
                due.OfType<ConfigChange.Node>().Where(static n => n.ChangesClient).Select(static n => (n.Name, n.Setup)),
                groups is [] && failed is null ? null : IsRemovedAsync);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            lock (_steps) LogFailure(e);
        }

        async Task<bool> IsRemovedAsync(string name) =>
            groups.Any(g => Removes(g, name)) || (failed is not null && await RemovesAsync(failed, name));
    }

    private bool Removes(ConfigChange.Group step, string node) =>
        step.Removes(node) && !Running.Nodes.ContainsKey(node) && !Running.Disables(node);

    private async Task<bool> RemovesAsync(ConfigChange.FailedNodes step, string node) =>
        step.Covers(node) && await services.GetRequiredService<ConfigApplier>().IsObsoleteAsync(Running, node);

    private static int PhaseOf(ConfigChange step) => step switch
    {
        ConfigChange.Node { Setup: null } or ConfigChange.FailedNodes => 1,
        ConfigChange.Node => 2,
        ConfigChange.Group => 3,
        ConfigChange.Chain or ConfigChange.Access or ConfigChange.Silo or ConfigChange.Certificate => 0,
    };

    /// <summary>Switches to the new secret for clients that reject the previous one.</summary>
    /// <returns>True if no clients remain to be switched.</returns>
    private async Task<bool> RenewAsync(ConfigChange step)
    {
        if (step is ConfigChange.Node(var node, { } setup)) return await RenewAsync(node, setup, _ => setup);
        NodeGroup group = ((ConfigChange.Group)step).Current!;
        foreach (string name in (await grains.GetNodeRegistry().List()).Where(group.Has))
            await RenewAsync(name, group.Setup, WithNewSecret);

        return false;   // other clients of the group may restart later

        // Discovery may be changing the node's other settings at the same time.
        NodeSetup? WithNewSecret(NodeSetup? current) =>
            current is null ? null : current with { JwtSecret = group.Setup.JwtSecret };
    }

    private async Task<bool> RenewAsync(string node, NodeSetup setup, Func<NodeSetup?, NodeSetup?> define)
    {
        SecretRenewal result = await services.GetRequiredService<ConfigApplier>().RenewAsync(node, setup.JwtSecret, define);
        if (result == SecretRenewal.UsesPreviousSecret) _usersOfPreviousSecrets.Enqueue(node);
        return result == SecretRenewal.Renewed;
    }

    private void Read(bool isRetry = false)
    {
        _readAt = time.GetTimestamp();
        ServiceConfig? read = Source.Read(out string errors, Running.Chains);
        if (errors.Length > 0 && !(isRetry && errors == _status.Error))
        {
            LogMessages.Warning(log, $"Failed to reload {Source.Name}. The previous configuration stays in use. {errors}");
            _status = _status with { Error = errors };
        }

        if (read is not null) Accept(read, errors);

        // Not a step, because revocations apply to an invalid configuration too, and must not wait for a grain call.
        if (Running.Gateway is { } gateway) PublishCredentials(gateway);
    }

    private void Accept(ServiceConfig wanted, string errors)
    {
        foreach (string warning in wanted.Warnings.Except(Running.Warnings)) LogMessages.Warning(log, warning);
        ConfigDiff changes = QueueSteps(wanted);
        _status = _status with
        {
            Error = errors.Length > 0 ? errors : null,
            Restart = [.. changes.Restart],
            Missing = [.. wanted.Missing],
        };
        string names = string.Join(", ", changes.Names.Take(LoggedNamesMax));
        if (changes.Names.Count > LoggedNamesMax) names += $" and {changes.Names.Count - LoggedNamesMax} more";
        LogMessages.Note(log, names.Length > 0 ? $"Reloaded {Source.Name}. Changed: {names}."
            : $"Reloaded {Source.Name}. No setting that supports hot reload has changed.");
        if (changes.Restart is not [])
            LogMessages.Warning(log, $"Restart required for changed settings: {string.Join(", ", changes.Restart)}.");
    }

    /// <summary>Returns the chains that were left out at the start, and are valid now.</summary>
    private IEnumerable<ChainFailure> FindAwaitingRestart(ServiceConfig wanted) =>
        from failure in started.FailedChains
        where failure.ChainId is null && wanted.Chains.Any(c => c.Name == failure.Label || c.RollupFile == failure.Label)
        select failure with { Errors = $"At the start: {failure.Errors}" };

    internal void SetFailedChains(IEnumerable<ChainFailure> failures)
    {
        ChainLoadProblem[] problems = [.. failures.Select(static f => new ChainLoadProblem(f.ChainId, f.Text))];
        foreach (ChainLoadProblem problem in problems.Except(_status.Chains ?? [])) LogMessages.Warning(log, problem.Text);
        _status = _status with { Chains = problems.Length > 0 ? problems : null };
    }

    private void SetFailedNodes(IEnumerable<NodeFailure> failures)
    {
        string[] texts = [.. failures.Select(static f => f.Text)];
        foreach (string text in texts.Except(_status.Nodes ?? [])) LogMessages.Warning(log, text);
        _status = _status with { Nodes = texts.Length > 0 ? texts : null };
    }

    /// <summary>Runs in the background, so that a store outage does not delay reloads. The next pass retries a failure.</summary>
    private async Task SaveChainsAsync(ServiceConfig running, CancellationToken stop)
    {
        if (!running.HasSeveralChains || running.Role == Role.Gateway || ReferenceEquals(running.Chains, _savedChains)) return;
        try
        {
            await LastValidChains.SaveAsync(services.GetRequiredService<SiloSettings>(), running.Chains, stop);
            _savedChains = running.Chains;
            _hasSaveFailed = false;
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            if (!_hasSaveFailed) LogMessages.Warning(log, $"Failed to save the chains' settings; retrying: {e.Message}");
            _hasSaveFailed = true;
        }
    }

    private Task ApplyAsync(ConfigChange change) => change switch
    {
        ConfigChange.Certificate(var renewed) => ApplyCertificateAsync(renewed),
        ConfigChange.Silo(var updated) => started.Role == Role.Gateway ? Task.CompletedTask : ApplySiloAsync(updated),
        ConfigChange.Access(var updated) => ApplyAccessAsync(updated),
        ConfigChange.Chain chain => ApplyChainAsync(chain),
        ConfigChange.Node node => ApplyNodeAsync(node),
        ConfigChange.Group group => ApplyGroupAsync(group),
        ConfigChange.FailedNodes failed => RemoveNodesAsync(name => RemovesAsync(failed, name)),
    };

    private Task ApplyCertificateAsync(ClusterTls renewed)
    {
        started.ClusterTls!.Update(renewed);
        return Task.CompletedTask;
    }

    private Task ApplySiloAsync(SiloSettings updated)
    {
        ReloadableOptions<SiloSettings> silo = services.GetRequiredService<ReloadableOptions<SiloSettings>>();
        silo.Publish(silo.CurrentValue.WithReloaded(updated));
        services.GetRequiredService<WebhookNotifier>().Reload(updated.Webhooks);
        return Task.CompletedTask;
    }

    private Task ApplyAccessAsync(GatewaySettings updated)
    {
        ReloadableOptions<GatewaySettings> gateway = services.GetRequiredService<ReloadableOptions<GatewaySettings>>();
        gateway.Publish(gateway.CurrentValue.WithReloaded(started.Source?.WithoutRevoked(updated) ?? updated));
        return Task.CompletedTask;
    }

    private void PublishCredentials(GatewaySettings valid)
    {
        ReloadableOptions<GatewaySettings> gateway = services.GetRequiredService<ReloadableOptions<GatewaySettings>>();
        GatewaySettings served = gateway.CurrentValue;
        GatewaySettings accepted = Source.WithoutRevoked(valid);
        List<string> names = [.. new TokenConfigDiff(served.Tokens, accepted.Tokens).ChangedNames.Distinct()];
        if (served.JwtSecret is null != accepted.JwtSecret is null) names.Add(Settings.HttpJwtSecret.Path);
        if (_status.Error is not null && names is not [])
            LogMessages.Warning(log, $"Credentials changed although the configuration is invalid: {string.Join(", ", names)}.");
        gateway.Publish(served.WithReloaded(served with { Tokens = accepted.Tokens, JwtSecret = accepted.JwtSecret }));
    }

    private async Task ApplyChainAsync(ConfigChange.Chain change)
    {
        ChainSpec spec = change.Current.Spec;
        if (started.Role != Role.Silo) services.GetRequiredService<GatewayChains>().Find(spec.ChainId)!.LiveSpec.Publish(spec);
        if (started.Role != Role.Gateway) await ApplyAsync(change, services.GetRequiredService<ConfigApplier>());
    }

    private async Task ApplyNodeAsync(ConfigChange.Node change)
    {
        ConfigApplier applier = services.GetRequiredService<ConfigApplier>();
        if (change.Setup is not { } setup) await applier.RemoveAsync(change.Name);
        else await applier.SetAsync(change.Name, current => change.HasNewSecret ? WithSecretInUse(setup, current) : setup);
    }

    private static NodeSetup WithSecretInUse(NodeSetup setup, NodeSetup? current) =>
        current is { JwtSecret: { } used } && current.Url == setup.Url ? setup with { JwtSecret = used } : setup;

    private async Task ApplyGroupAsync(ConfigChange.Group step)
    {
        INodeFinders finders = services.GetRequiredService<INodeFinders>();
        if (step.Previous is { } previous)
        {
            await finders.EndAsync(previous.Name);
            await RemoveNodesAsync(name => Task.FromResult(Removes(step, name)));
        }

        if (step.Current is { } current)
            await finders.BeginAsync(step.HasNewSecret ? current with { KeepsNodeSecrets = true } : current);
    }

    private async Task RemoveNodesAsync(Func<string, Task<bool>> isRemoved)
    {
        ConfigApplier applier = services.GetRequiredService<ConfigApplier>();
        List<string> removed = await applier.FindRegisteredAsync(isRemoved);
        await applier.AssignClientsAsync(removed.Select(static name => (name, (NodeSetup?)null)));
        foreach (string name in removed) await applier.RemoveAsync(name);
    }

    private async Task ApplyAsync(ConfigChange.Chain change, ConfigApplier applier)
    {
        (ChainConfig previous, ChainConfig now) = change;

        // Disconnect and reconnect endpoints whose headers, priority or rate changed.
        BlockEndpoint[] renewed = [.. now.Endpoints.Where(e => previous.Endpoints.Any(f => f.Key == e.Key
            && (change.HasOtherRate || f.Order != e.Order || !f.Headers.SequenceEqual(e.Headers))))];
        ServedChain served = services.GetRequiredService<ChainRegistry>().Get(now.Spec.ChainId);
        ChainOptions less = now.Options with { Endpoints = [.. now.Endpoints.Except(renewed)] };
        served.Reload(now.Spec, less);
        foreach (string id in previous.Options.ConfiguredSourceIds.Except(less.ConfiguredSourceIds))
            await applier.ForgetAsync(now, id);
        served.Reload(now.Spec, now.Options);

        // Persists the pruning delay now. Otherwise a restart before the pruner's next pass would delete immediately.
        if (served.IsRetentionReloaded) await grains.GetPruner(now.Spec.ChainId).Reconcile();
        await applier.ConfigureAsync(now);
        await grains.GetHeads(now.Spec.ChainId).Poke();
        if (started.Postgres is not null || now.Rollup is not { } rules) return;

        // Update the copy next to the blocks, which is used by commands and when starting without the rollup file.
        string directory = started.Chains.First(c => c.Name == now.Name).DataDir;
        if (_rollupWrites.GetValueOrDefault(directory) is { IsCompleted: false } hanging)
            await hanging.WaitAsync(DiskTimeout, time);
        _rollupWrites[directory] = Task.Run(() => ChainDirectory.SaveRollup(directory, rules, now.RollupFile));
        await _rollupWrites[directory].WaitAsync(DiskTimeout, time);
    }

    /// <summary>Reports this process's problems to the health monitor, and once when they are resolved.</summary>
    internal async Task ReportStatusAsync(CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();   // a late report would restore the one that StopAsync clears
        bool isUnstable = services.GetService<WriteFailureTracker>()?.IsUnstable(time.GetElapsedTime(0)) == true;
        string secrets = string.Join(' ', new[] { _lostSecrets, _lostKey, _lostClusterSecret }.OfType<string>());
        _status = _status with { HasFailingWrites = isUnstable, SecretsInMemory = secrets.Length > 0 ? secrets : null };
        if (_status.IsHealthy
            ? _lastReported is null
            : _lastReported == _status && time.GetElapsedTime(_reportedAt) < StatusInterval)
        {
            return;
        }

        await grains.GetHealthMonitor().ReportConfiguration(_status with { Process = started.ProcessName }).WaitAsync(stop);
        _lastReported = _status.IsHealthy ? null : _status;
        _reportedAt = time.GetTimestamp();
    }
}
