using System.Reflection;
using OpSync.Contracts.Storing;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>One grain activation. Runs turns as Orleans does, on the virtual-time scheduler.</summary>
/// <remarks>
/// <code>
/// starts ──► calls and ticks, one at a time ──► ends: on request, or after being idle
///               └─ background work runs between them          └─ queued calls go to the next activation
/// </code>
/// </remarks>
internal sealed class Activation(SimSilo silo, GrainId id) : SynchronizationContext
{
    private readonly GrainClass _class = GrainClass.Of(id.Type);
    private readonly List<Turn> _waiting = [];
    private readonly List<SimCall> _inFlight = [];
    private GrainServices _services = null!;   // set in Start
    private DeactivationReason? _end;
    private TimeSpan _neededUntil;
    private int _running = 1;   // the start counts as a turn
    private bool _isBusy = true;
    private bool _isLost;

    public GrainId Id => id;

    /// <summary>Null until it has started.</summary>
    public Grain? Grain { get; private set; }

    public bool IsGone { get; private set; }

    public void Start()
    {
        _services = new GrainServices(silo, this);
        KeepFor(_class.IdleMax);
        EndIfIdle();
        Enter(() => _ = StartAsync());
    }

    public void Take(SimCall call)
    {
        KeepFor(_class.IdleMax);
        Queue(new Turn(
            () => (Task)call.Method.Invoke(Grain, BindingFlags.DoNotWrapExceptions, null, call.Arguments, null)!,
            call.Interleaves, call));
    }

    /// <summary>Runs a tick of a timer in a turn.</summary>
    public void Tick(Func<Task> tick, GrainTimerCreationOptions options)
    {
        if (options.KeepAlive) KeepFor(_class.IdleMax);
        if (_end is null) Queue(new Turn(tick, options.Interleave, null));
    }

    /// <summary>Delays idle deactivation for the given time.</summary>
    public void KeepFor(TimeSpan time) => _neededUntil = TimeSpan.FromTicks(
        Math.Max(_neededUntil.Ticks, (silo.Scheduler.Now + time).Ticks));

    /// <summary>Deactivates the grain once its running turns have finished.</summary>
    public void End(DeactivationReasonCode reason)
    {
        _end ??= new DeactivationReason(reason, "");
        silo.Scheduler.After(TimeSpan.Zero, Go);
    }

    /// <summary>Ends the activation as the death of its silo does: none of its code runs again, and its calls fail.</summary>
    public void Lose(Exception cause)
    {
        _isLost = true;
        Task failure = Task.FromException(cause);
        foreach (SimCall call in _inFlight) call.Ended(failure);
        Leave();
        _waiting.Clear();
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (silo.IsOnItsThread) silo.Scheduler.After(TimeSpan.Zero, () => Enter(() => d(state)));
        else silo.Fail(new SimulationException($"{id} waits for the thread pool, which no seed decides."));
    }

    private void Queue(Turn turn)
    {
        _waiting.Add(turn with { Interleaves = turn.Interleaves || _class.IsReentrant });
        Go();
    }

    /// <summary>Starts all turns that may run.</summary>
    private void Go()
    {
        while (Grain is not null && _end is null && _waiting.FindIndex(t => t.Interleaves || !_isBusy) is var at and >= 0)
        {
            Turn turn = _waiting[at];
            _waiting.RemoveAt(at);
            if (turn.Call?.Answer.IsCompleted == true) continue;   // Orleans drops calls that have timed out
            _running++;
            _isBusy |= !turn.Interleaves;
            Enter(() => _ = RunAsync(turn));
        }

        if (_end is not { } reason || _running > 0) return;
        _running++;
        Enter(() => _ = EndAsync(reason));
    }

    private async Task StartAsync()
    {
        try
        {
            Grain grain = _class.Create(t => t == typeof(IPersistentState<StateBlob>) ? silo.Disk.Read(id) : silo.Find(t));
            (grain as ILifecycleParticipant<IGrainLifecycle>)?.Participate(_services.Lifecycle);
            if (_services.Observer is { } observer) await observer.OnStart(CancellationToken.None);
            await grain.OnActivateAsync(CancellationToken.None);
            Grain = grain;
            OnTurnEnded(wasAlone: true);
        }
        catch (Exception e)
        {
            foreach (Turn turn in _waiting) turn.Call?.Ended(Task.FromException(e));
            _waiting.Clear();
            Leave();
        }
    }

    private async Task RunAsync(Turn turn)
    {
        if (turn.Call is { } call) _inFlight.Add(call);
        Task work;
        try
        {
            work = turn.Begin();
            await work;
        }
        catch (Exception e)
        {
            work = Task.FromException(e);
        }

        _inFlight.Remove(turn.Call!);
        turn.Call?.Ended(work);
        OnTurnEnded(wasAlone: !turn.Interleaves);
    }

    private void OnTurnEnded(bool wasAlone)
    {
        _running--;
        _isBusy &= !wasAlone;
        if (_waiting.Count > 0 || _end is not null) silo.Scheduler.After(TimeSpan.Zero, Go);
    }

    private async Task EndAsync(DeactivationReason reason)
    {
        try
        {
            await Grain!.OnDeactivateAsync(reason, CancellationToken.None);
            if (_services.Observer is { } observer) await observer.OnStop(CancellationToken.None);
        }
        finally
        {
            Leave();
        }
    }

    private void Leave()
    {
        (IsGone, _end) = (true, _end ?? new DeactivationReason(DeactivationReasonCode.ActivationFailed, ""));
        silo.Forget(this, [.. _waiting.Select(static t => t.Call).OfType<SimCall>()]);
    }

    private void EndIfIdle()
    {
        if (_end is not null) return;
        if (silo.Scheduler.Now >= _neededUntil) End(DeactivationReasonCode.ActivationIdle);
        else silo.Scheduler.After(_neededUntil - silo.Scheduler.Now, EndIfIdle);
    }

    private void Enter(Action act)
    {
        if (!_isLost) silo.Enter(this, _services.Context, act);
    }

    /// <param name="Call">Null for a tick.</param>
    private sealed record Turn(Func<Task> Begin, bool Interleaves, SimCall? Call);
}
