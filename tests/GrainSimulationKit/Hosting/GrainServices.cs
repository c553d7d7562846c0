using Orleans.Timers;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>The Orleans services that one activation uses: its ID, other grains, timers, reminders and deactivation.</summary>
internal sealed class GrainServices : IServiceProvider, ITimerRegistry
{
    private readonly SimSilo _silo;
    private readonly Activation _activation;
    private readonly IGrainRuntime _runtime;

    public GrainServices(SimSilo silo, Activation activation)
    {
        (_silo, _activation) = (silo, activation);
        ActivationId id = silo.NameActivation(activation.Id);
        Context = StubProxy.Of<IGrainContext>((method, _) => method.Name switch
        {
            "get_GrainId" => activation.Id,
            "get_ActivationId" => id,
            "get_Deactivated" => new TaskCompletionSource().Task,
            "get_ActivationServices" => this,
            _ => throw new NotSupportedException(method.Name),
        });
        _runtime = StubProxy.Of<IGrainRuntime>((method, arguments) => Do(method.Name, arguments));
    }

    public IGrainContext Context { get; }

    /// <summary>The observer of activation and deactivation.</summary>
    public ILifecycleObserver? Observer { get; private set; }

    public IGrainLifecycle Lifecycle => StubProxy.Of<IGrainLifecycle>((_, arguments) =>
    {
        Observer = (ILifecycleObserver)arguments[2]!;
        return null;
    });

    public object? GetService(Type serviceType) => serviceType == typeof(IGrainRuntime) ? _runtime
        : serviceType == typeof(IReminderRegistry) ? StubProxy.Of<IReminderRegistry>((m, arguments) => Do(m.Name, arguments))
        : _silo.Services?.GetService(serviceType);

    public IGrainTimer RegisterGrainTimer<TState>(
        IGrainContext grainContext, Func<TState, CancellationToken, Task> callback, TState state,
        GrainTimerCreationOptions options)
    {
        GrainTimer timer = new(_silo.Scheduler, _activation, () => callback(state, CancellationToken.None), options);
        timer.Change(options.DueTime, options.Period);
        return timer;
    }

    public IDisposable RegisterTimer(
        IGrainContext grainContext, Func<object?, Task> callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        throw new NotSupportedException();

    private object? Do(string what, object?[] arguments)
    {
        switch (what)
        {
            case "get_TimerRegistry":
                return this;
            case "get_GrainFactory":
                return _activation.IsGone ? throw new ActivationEndedException() : _silo.Grains;
            case nameof(IGrainRuntime.DeactivateOnIdle):
                _activation.End(DeactivationReasonCode.ApplicationRequested);
                return null;
            case nameof(IGrainRuntime.DelayDeactivation):
                _activation.KeepFor((TimeSpan)arguments[1]!);
                return null;
            case nameof(IReminderRegistry.RegisterOrUpdateReminder):
                return RegisterAsync();
            case nameof(IReminderRegistry.GetReminder):
                return Task.FromResult(_silo.Disk.Reminders.ContainsKey(_activation.Id) ? Reminder() : null);
            case nameof(IReminderRegistry.UnregisterReminder):
                return _silo.Disk.RemindAsync(_activation.Id, null);
            default: throw new NotSupportedException(what);
        }

        async Task<IGrainReminder> RegisterAsync()
        {
            await _silo.Disk.RemindAsync(_activation.Id, (string)arguments[1]!);
            return Reminder();
        }

        static IGrainReminder Reminder() => StubProxy.Of<IGrainReminder>(static (_, _) => "");
    }

    /// <summary>The period begins when a tick has ended.</summary>
    private sealed class GrainTimer(
        EventScheduler scheduler, Activation activation, Func<Task> tick, GrainTimerCreationOptions options)
        : IGrainTimer
    {
        private int _version;

        public void Change(TimeSpan dueTime, TimeSpan period)
        {
            int version = ++_version;
            if (dueTime != Timeout.InfiniteTimeSpan) scheduler.After(dueTime, () => activation.Tick(TickAsync, options));

            async Task TickAsync()
            {
                if (version != _version) return;
                try
                {
                    await tick();
                }
                finally
                {
                    if (version == _version) Change(period, period);
                }
            }
        }

        public void Dispose() => _version++;
    }
}

/// <summary>Mirrors the exception that Orleans throws when a deactivated grain calls another grain.</summary>
internal sealed class ActivationEndedException() : InvalidOperationException("The activation has ended.")
{
    public override string StackTrace => $"   at Orleans.Runtime.GrainRuntime.CheckRuntimeContext()\n{base.StackTrace}";
}
