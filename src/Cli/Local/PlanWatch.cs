using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Configuration;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Watching;
using OpSync.Gateway;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Nodes;
using OpSync.Silo.Watching;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Local;

/// <summary>Has the process go on with its configuration as the files say it now.</summary>
/// <remarks>
/// <code>
/// files ──► PlanSource ──► UpPlanner ──► PlanChanges.Find ──► one step after the other, by the calls of commands
///                              └── a mistake changes nothing, and is a trouble
/// </code>
/// </remarks>
internal sealed class PlanWatch(
    UpPlan started, IServiceProvider services, IGrainFactory grains, TimeProvider time, ILogger<PlanWatch> log)
    : BackgroundService
{
    private const int NamesTold = 20, NodesAtOnce = 16;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2), TellPeriod = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PeriodMin = TimeSpan.FromMilliseconds(100);

    /// <summary>Whoever writes a file is done by then.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromMilliseconds(300);

    /// <summary>The disk of one chain may hang.</summary>
    private static readonly TimeSpan DiskPatience = TimeSpan.FromSeconds(5);

    private readonly List<PlanChange> _steps = [];   // until each is done
    private readonly ConcurrentDictionary<string, Task> _keeping = [];   // by directory: a disk that hangs keeps one thread
    private UpPlan? _running;                        // null for what the process was started with
    private ConfigurationNews _news = new("", null, [], [.. started.Missing]);
    private ConfigurationNews? _told;
    private long _toldAt, _readAt;
    private string? _fault;
    private bool _hasFailed;   // since the last look began

    private PlanSource Source => started.Source!;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Loop.EveryAsync(PeriodMin, time, LookAsync, TellFault, stoppingToken);

    /// <summary>Says once what keeps a change from being done. It is tried again and again.</summary>
    private void TellFault(Exception fault)
    {
        if (fault.Message != _fault) LogMessages.Warning(log, $"The configuration waits, and is tried again: {fault.Message}");
        (_fault, _hasFailed) = (fault.Message, true);
    }

    private async Task LookAsync(CancellationToken stop)
    {
        await Source.Asked.WaitAsync(Period, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isAsked = Source.Asked.IsCompleted;   // whoever asks has written everything
        if (Source.HasNews())
        {
            if (!isAsked)
            {
                do await Task.Delay(Settled, time, stop);
                while (Source.HasNews());
            }

            Read();
        }
        else if (_news.Mistake is not null && time.GetElapsedTime(_readAt) >= TellPeriod)
        {
            Read(isAgain: true);   // a mistake may pass by itself: a certificate that was not valid yet
        }

        // Nodes are set up together, once those that leave have left: one of these may have the same client. A group comes later,
        // since it may have the name of such a node.
        _hasFailed = false;
        ParallelOptions together = new() { MaxDegreeOfParallelism = NodesAtOnce }, alone = new() { MaxDegreeOfParallelism = 1 };
        foreach (IGrouping<int, PlanChange> part in _steps.ToArray().GroupBy(PartOf).OrderBy(static p => p.Key))
        {
            await Parallel.ForEachAsync(
                part, part.First() is PlanChange.Node ? together : alone, async (step, _) => await TryAsync(step, stop));
        }

        if (!_hasFailed) _fault = null;
        await TellAsync(stop);
    }

    /// <summary>Does one step. If it fails, the others are done all the same: the disk of one chain may be away.</summary>
    private async Task TryAsync(PlanChange step, CancellationToken stop)
    {
        try
        {
            if (step.IsForRestarted && !await RenewAsync(step)) return;
            if (!step.IsForRestarted) await ApplyAsync(step);
            lock (_steps) _steps.Remove(step);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            lock (_steps) TellFault(e);
        }
    }

    private static int PartOf(PlanChange step) => step switch
    {
        PlanChange.Node { Setup: null } => 1,
        PlanChange.Node => 2,
        PlanChange.Group => 3,
        _ => 0,
    };

    /// <summary>Gives the new secret to clients that refuse the former one.</summary>
    /// <returns>True if no others can follow.</returns>
    private async Task<bool> RenewAsync(PlanChange step)
    {
        PlanGrains hands = services.GetRequiredService<PlanGrains>();
        if (step is PlanChange.Node(var node, { } setup)) return await hands.RenewAsync(node, setup);
        NodeGroup group = ((PlanChange.Group)step).Now!;
        foreach (string name in (await grains.GetNodeBook().List()).Where(group.Has))
            await hands.RenewAsync(name, group.SetupOf(name));
        return false;   // others are started later
    }

    private void Read(bool isAgain = false)
    {
        _readAt = time.GetTimestamp();
        UpPlan? read = Source.Read(out string mistakes);
        if (mistakes.Length > 0 && !(isAgain && mistakes == _news.Mistake))
        {
            LogMessages.Warning(log, $"{Source.Name} has a mistake. The former configuration stays in use. {mistakes}");
            _news = _news with { Mistake = mistakes };
        }

        if (read is not { } wanted) return;
        foreach (string warning in wanted.Warnings.Except((_running ?? started).Warnings)) LogMessages.Warning(log, warning);
        PlanChanges changes = PlanChanges.Find(started, _running ?? started, wanted, time);
        _running = changes.Plan;
        foreach (PlanChange step in changes.Steps)
        {
            int at = _steps.FindIndex(s => s.Subject == step.Subject);
            if (at < 0) _steps.Add(step);
            else _steps[at] = step.After(_steps[at]);
        }

        _news = new ConfigurationNews(
            "", mistakes.Length > 0 ? mistakes : null, [.. changes.Restart], [.. wanted.Missing]);
        string names = string.Join(", ", changes.Names.Take(NamesTold));
        if (changes.Names.Count > NamesTold) names += $" and {changes.Names.Count - NamesTold} more";
        LogMessages.Note(log, names.Length > 0 ? $"{Source.Name} has changed, and counts as it is now: {names}."
            : $"{Source.Name} was read again. Nothing that counts at once has changed.");
        if (changes.Restart is not [])
            LogMessages.Warning(log, $"Changed, and counts after a restart: {string.Join(", ", changes.Restart)}.");
    }

    private async Task ApplyAsync(PlanChange change)
    {
        switch (change)
        {
            case PlanChange.Certificate(var renewed):
                started.ClusterTls!.Take(renewed);
                break;
            case PlanChange.Others(var others):
                services.GetService<SiloSettings>()?.Take(others);
                break;
            case PlanChange.Keys(var keys):
                services.GetService<SiloSettings>()?.Keys.Take(keys);
                break;
            case PlanChange.Alerts(var alerts):
                services.GetService<Webhooks>()?.Take(alerts);
                break;
            case PlanChange.Access(var access):
                services.GetRequiredService<GatewaySettings>().Take(access);
                break;
            case PlanChange.Chain chain when started.Role != Role.Gateway:
                await ApplyAsync(chain, services.GetRequiredService<PlanGrains>());
                break;
            case PlanChange.Node(var name, null):
                await services.GetRequiredService<PlanGrains>().RemoveAsync(name);
                break;
            case PlanChange.Node(var name, var setup):
                await services.GetRequiredService<PlanGrains>().SetAsync(name, setup);
                break;
            case PlanChange.Group(var former, null):
                await services.GetRequiredService<NodeFinders>().EndAsync(former!.Name);
                foreach (string name in (await grains.GetNodeBook().List()).Where(former.Has).Except(_running!.Nodes.Keys))
                    await services.GetRequiredService<PlanGrains>().RemoveAsync(name);
                break;
            case PlanChange.Group(_, var now):
                await services.GetRequiredService<NodeFinders>().BeginAsync(now);
                break;
        }
    }

    private async Task ApplyAsync(PlanChange.Chain change, PlanGrains hands)
    {
        (ChainPlan former, ChainPlan now) = change;

        // An endpoint with another key or rate is left and connected anew.
        BlockEndpoint[] renewed = [.. now.Endpoints.Where(e => former.Endpoints.Any(f => f.Key == e.Key
            && (change.HasOtherRate || f.Order != e.Order || !f.Headers.SequenceEqual(e.Headers))))];
        ServedChain served = services.GetRequiredService<ChainRegistry>().Get(now.Spec.ChainId);
        ServedChain less = (now with { Endpoints = [.. now.Endpoints.Except(renewed)] }).On(served.Store);
        served.Take(less);
        foreach (string id in former.On(served.Store).Asked.Except(less.Asked)) await hands.ForgetAsync(now, id);
        served.Take(now.On(served.Store));
        await hands.ConfigureAsync(now);
        await grains.GetHeads(now.Spec.ChainId).Poke();
        if (started.Postgres is not null || now.Rollup is not { } rules) return;

        // Commands go by the copy beside the blocks, and so does a start without the file.
        string directory = started.Chains.First(c => c.Name == now.Name).DataDir;
        if (_keeping.GetValueOrDefault(directory) is { IsCompleted: false } hanging) await hanging.WaitAsync(DiskPatience, time);
        _keeping[directory] = Task.Run(() => ChainDirectory.KeepRollup(directory, rules, now.RollupFile));
        await _keeping[directory].WaitAsync(DiskPatience, time);
    }

    /// <summary>Says in the status what does not count, and once when it is over.</summary>
    private async Task TellAsync(CancellationToken stop)
    {
        if (_news.IsWell ? _told is null : _told == _news && time.GetElapsedTime(_toldAt) < TellPeriod) return;
        await grains.GetWatch().NoteConfiguration(_news with { Process = started.ProcessName }).WaitAsync(stop);
        (_told, _toldAt) = (_news.IsWell ? null : _news, time.GetTimestamp());
    }
}
