namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>A value that the operator sets by a command, which they repeat until it is acknowledged.</summary>
internal sealed class Decision<T>(ServiceWorld world, string subject, T? initial)
    where T : struct
{
    /// <summary>Seconds that a pair needs to exchange a decision, and to notice that it is connected.</summary>
    private const int ReplicationSeconds = 3, ReconnectSeconds = 10;

    private Instance? _via;
    private ServiceProcess? _pendingIn;
    private int _confirmedAt;
    private bool _isShared = true;

    /// <summary>The acknowledged value; null while a command is in flight or after it has failed.</summary>
    public T? Confirmed { get; private set; } = initial;

    /// <summary>The instance to which the operator is repeating the command; otherwise null.</summary>
    public Instance? RepeatedAt { get; private set; }

    /// <summary>Returns the acknowledged value once an instance can have learned of it; otherwise null.</summary>
    public T? At(Instance instance) => _isShared || instance == _via ? Confirmed : null;

    /// <summary>Records that the value may have been reset, so that the operator sets it again.</summary>
    public void Forget() => Confirmed = null;

    /// <param name="send">Sends the command, and returns true if it was acknowledged. Null while it cannot be sent.</param>
    public void OnSecond(T wanted, Instance? via, Func<ServiceProcess, Task<bool>>? send)
    {
        bool isReceiverConnected = world.Instances.TrueForAll(i => i == _via || i.ConnectedFor >= ReconnectSeconds);
        _isShared |= isReceiverConnected && world.Now - _confirmedAt >= ReplicationSeconds;
        RepeatedAt = Confirmed is null && send is not null ? via : null;
        bool isPending = _pendingIn is not null && _pendingIn == _via?.Process;
        if (isPending || Confirmed.Equals(wanted) || send is null || via?.Gateway is not { } process) return;

        if (Confirmed is not null) world.Timeline.Add($"the operator sets {subject} to {wanted} at {via}");
        Confirmed = null;
        _via = via;
        _pendingIn = process;
        _isShared = false;
        _confirmedAt = int.MaxValue;
        process.Run(async () =>
        {
            try
            {
                if (!await send(process)) return;

                Confirmed = wanted;
                _confirmedAt = world.Now;
                world.Timeline.Add($"{via} acknowledges that {subject} is {wanted}");
            }
            finally
            {
                _pendingIn = null;
            }
        });
    }
}
