using System.Collections.Concurrent;
using System.Data;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>
/// One silo process that runs the production grains on one thread in virtual time. It replaces Orleans: calls have latency, get
/// reordered, and sometimes fail.
/// </summary>
/// <remarks>Grains that use the thread pool cannot run here, which excludes those that fetch state.</remarks>
internal sealed class SimSilo
{
    private const string RuntimeContext = "Orleans.Runtime.RuntimeContext, Orleans.Core.Abstractions";

    private static readonly TimeSpan ReminderPeriod = TimeSpan.FromMinutes(1);
    private static readonly MethodInfo s_remind = typeof(IRemindable).GetMethod(
        nameof(IRemindable.ReceiveReminder), [typeof(string), typeof(TickStatus)])!;

    private static readonly ConcurrentDictionary<Type, object> Loggers = new();

    [ThreadStatic]
    private static SimSilo? s_running;

    private readonly Dictionary<Type, object> _services = [];
    private readonly Dictionary<GrainId, Activation> _active = [];
    private readonly HashSet<GrainId> _down = [];
    private readonly HashSet<(GrainId Grain, string Method)> _interrupted = [];
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly FaultInjector _chance;
    private readonly CallTimeouts _timeouts;
    private Activation? _current;
    private volatile Exception? _fault;
    private bool _isStopping;

    // Grains catch many exceptions and their background work is not awaited, so exceptions are recorded when first thrown.
    static SimSilo() => AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) =>
    {
        bool isOutage = thrown.Exception is TimeoutException or OrleansException or IOException or OperationCanceledException
            or ActivationEndedException or DBConcurrencyException;
        if (!isOutage) s_running?.Fail(thrown.Exception);
    };

    public SimSilo(EventScheduler scheduler, StateDisk disk, FaultInjector chance)
    {
        (Scheduler, Disk, _chance) = (scheduler, disk, chance);
        _timeouts = new CallTimeouts(scheduler);
        Grains = MakeFactory(Send);
        SureGrains = MakeFactory(SendSurely);
        scheduler.After(ReminderPeriod, Remind);
    }

    public EventScheduler Scheduler { get; }

    public StateDisk Disk { get; }

    /// <summary>Grain factory for in-process components, with simulated latency and faults.</summary>
    public IGrainFactory Grains { get; }

    /// <summary>Grain factory for tests, without latency or faults.</summary>
    public IGrainFactory SureGrains { get; }

    /// <summary>Called for each grain-to-grain call as it is sent.</summary>
    public Action<SimCall> Sent { get; set; } = static _ => { };

    /// <summary>Called each time a grain's code has run.</summary>
    public Action<Grain> Ran { get; init; } = static _ => { };

    /// <summary>Services from production's wiring. They take precedence over those passed to <see cref="Add"/>.</summary>
    public IServiceProvider? Services { get; set; }

    /// <summary>Returns the ID of a new activation, from which a node derives its jitter.</summary>
    public Func<GrainId, ActivationId> NameActivation { get; set; } = ActivationId.GetDeterministic;

    public IEnumerable<GrainId> ActiveGrains => _active.Keys;

    internal bool IsOnItsThread => Environment.CurrentManagedThreadId == _thread;

    /// <summary>Registers a service for constructor injection into grains.</summary>
    public void Add<TService>(TService service)
        where TService : notnull => _services[typeof(TService)] = service;

    /// <summary>Returns the service that a grain would receive.</summary>
    public TService Get<TService>() => (TService)Find(typeof(TService));

    /// <summary>Returns the ID of a grain reference.</summary>
    public static GrainId IdOf(IAddressable grain) => ((Reference)grain).Id;

    /// <summary>Returns a grain instance for read-only inspection, or null if it is not active.</summary>
    public Grain? Peek(GrainId grain) => _active.GetValueOrDefault(grain)?.Grain;

    /// <summary>Deactivates grains once their running turns have finished, as Orleans may at any time.</summary>
    public void Deactivate(Func<GrainId, bool> which)
    {
        foreach (Activation activation in _active.Values.Where(a => which(a.Id)))
            activation.End(DeactivationReasonCode.RuntimeRequested);
    }

    /// <summary>Ends a grain's activation without its deactivation code, as the death of another silo does.</summary>
    public void Lose(GrainId grain) => _active.GetValueOrDefault(grain)?.Lose(new SiloUnavailableException());

    /// <summary>Ends a grain's activation during its next call of a method, as the shutdown of its silo can.</summary>
    public void InterruptNextCall(GrainId grain, string method) => _interrupted.Add((grain, method));

    /// <summary>Loses a grain's activation and fails its calls until it is up again, as if no silo could host it.</summary>
    public void SetDown(GrainId grain, bool isDown)
    {
        if (!isDown) _down.Remove(grain);
        else if (_down.Add(grain)) Lose(grain);
    }

    /// <summary>Drops an activation from the directory. It keeps running, and the next call starts a second one.</summary>
    public void Duplicate(GrainId grain) => _active.Remove(grain);

    /// <summary>Deactivates all grains and activates no more, as a graceful shutdown does.</summary>
    public void Stop()
    {
        _isStopping = true;
        Deactivate(static _ => true);
    }

    /// <summary>Rethrows a grain exception that no simulated outage explains.</summary>
    public void ThrowIfFailed()
    {
        if (_fault is { } fault) ExceptionDispatchInfo.Throw(fault);
    }

    internal void Fail(Exception fault) => _fault ??= fault;

    internal object Find(Type service)
    {
        if ((Services?.GetService(service) ?? _services.GetValueOrDefault(service)) is { } found) return found;
        if (!service.IsAssignableTo(typeof(ILogger))) throw new NotSupportedException($"This silo has no {service.Name}.");
        return Loggers.GetOrAdd(
            service, static t => Activator.CreateInstance(typeof(NullLogger<>).MakeGenericType(t.GenericTypeArguments))!);
    }

    /// <summary>Runs code in an activation's context, to which its continuations return.</summary>
    internal void Enter(Activation activation, IGrainContext context, Action act)
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(activation);
        SetContext(null, context, out IGrainContext? former);
        (s_running, _current) = (this, activation);
        try
        {
            act();
        }
        finally
        {
            (s_running, _current) = (null, null);
            ResetContext(null, former);
            SynchronizationContext.SetSynchronizationContext(outer);
        }

        if (activation.Grain is { } grain) Ran(grain);
    }

    /// <summary>Removes an activation that has ended.</summary>
    /// <param name="left">Calls that it had not started.</param>
    internal void Forget(Activation activation, SimCall[] left)
    {
        if (_active.GetValueOrDefault(activation.Id) == activation) _active.Remove(activation.Id);
        foreach (SimCall call in left) Scheduler.After(TimeSpan.Zero, () => Deliver(call));
    }

    // Grains get their identity from this thread-local context, for which Orleans has no public setter.
    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod, Name = "SetExecutionContext")]
    private static extern void SetContext(
        [UnsafeAccessorType(RuntimeContext)] object? type, IGrainContext context, out IGrainContext? former);

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod, Name = "ResetExecutionContext")]
    private static extern void ResetContext([UnsafeAccessorType(RuntimeContext)] object? type, IGrainContext? former);

    private IGrainFactory MakeFactory(Action<SimCall> send)
    {
        // Creating a proxy costs more than a call.
        Dictionary<(Type Contract, IdSpan Name), Reference> references = [];
        return StubProxy.Of<IGrainFactory>((get, key) =>
        {
            IdSpan name = key[0] is long number
                ? GrainIdKeyExtensions.CreateIntegerKey(number, key.Length > 2 ? (string?)key[1] : null)
                : IdSpan.Create((string)key[0]!);
            return references.GetValueOrDefault((get.ReturnType, name))
                ?? (references[(get.ReturnType, name)] = MakeReference(get.ReturnType, name, send));
        });
    }

    private Reference MakeReference(Type contract, IdSpan name, Action<SimCall> send)
    {
        Reference reference = (Reference)DispatchProxy.Create(contract, typeof(Reference));
        reference.Id = GrainId.Create(GrainClass.Of(contract).Name, name);
        reference.Call = (method, arguments) =>
        {
            SimCall call = SimCall.Of(_current?.Id, reference.Id, method, arguments);
            if (call.From is not null) Sent(call);
            if (IsOnItsThread) send(call);
            else Fail(new SimulationException($"{method.Name} was called from the thread pool, which no seed decides."));
            return call.IsOneWay ? Task.CompletedTask : call.Answer;
        };
        return reference;
    }

    private void SendSurely(SimCall call)
    {
        call.Ended = ended => Scheduler.After(TimeSpan.Zero, () => call.Complete(ended));
        Scheduler.After(TimeSpan.Zero, () => Deliver(call));
    }

    private void Send(SimCall call)
    {
        Fate fate = _chance.OfCall();
        if (fate is Fate.Usual or Fate.Late) call.Ended = ended => Answer(Way(), ended);
        else if (fate == Fate.Refused) Answer(Way(), Task.FromException(new SiloUnavailableException()));
        if (fate is not (Fate.Refused or Fate.Lost)) Scheduler.After(Way(), () => Deliver(call));

        if (!call.IsOneWay) _timeouts.Add(call);

        TimeSpan Way() => fate == Fate.Late ? _chance.LateTime() : _chance.CallTime();

        void Answer(TimeSpan time, Task ended)
        {
            if (!call.IsOneWay) Scheduler.After(time, () => call.Complete(FilterAsync(call, ended)));
        }
    }

    /// <summary>Passes a failed call through production's filter.</summary>
    private static Task FilterAsync(SimCall call, Task ended)
    {
        if (ended.IsCompletedSuccessfully) return ended;

        return new FailedCallFilter().Invoke(
            StubProxy.Of<IOutgoingGrainCallContext>((member, _) => member.ReturnType == typeof(Task) ? ended : call.Target));
    }

    private void Deliver(SimCall call)
    {
        if (_active.TryGetValue(call.Target, out Activation? activation))
        {
            activation.Take(call);
            if (_interrupted.Remove((call.Target, call.Method.Name))) activation.Lose(new ActivationEndedException());
            return;
        }

        if (_isStopping || _down.Contains(call.Target))
        {
            call.Ended(Task.FromException(new SiloUnavailableException()));
            return;
        }

        _active.Add(call.Target, activation = new Activation(this, call.Target));
        activation.Take(call);
        activation.Start();
    }

    private void Remind()
    {
        foreach ((GrainId grain, string name) in Disk.Reminders)
            Send(SimCall.Of(null, grain, s_remind, [name, default(TickStatus)]));
        Scheduler.After(ReminderPeriod, Remind);
    }

    /// <summary>A reference to a grain, of whichever interface.</summary>
    private class Reference : DispatchProxy
    {
        public GrainId Id { get; set; }

        public Func<MethodInfo, object?[], Task> Call { get; set; } = null!;

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => Call(targetMethod!, args ?? []);
    }
}
