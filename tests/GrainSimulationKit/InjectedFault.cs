namespace OpSync.GrainSimulationKit;

/// <summary>Something that is done to the process under test.</summary>
/// <param name="At">Time after the start.</param>
/// <param name="Kind">What.</param>
/// <param name="Target">A range or a peer, where one is meant.</param>
public readonly record struct InjectedFault(TimeSpan At, DisturbanceKind Kind, string Target = "");

/// <summary>Kinds of disturbance.</summary>
public enum DisturbanceKind
{
    /// <summary>The process is killed and started again.</summary>
    Restart,

    /// <summary>The process is stopped, its configuration of the chain corrected, and started again.</summary>
    CorrectRules,

    /// <summary>The activations of ranges end; a review brings them back.</summary>
    LoseRange,

    /// <summary>The activations of chains end.</summary>
    LoseChain,

    /// <summary>The activations of peers end.</summary>
    LosePeers,

    /// <summary>The quarantine of all heights is lost.</summary>
    LoseQuarantine,

    /// <summary>The disk is full.</summary>
    StoreFails,

    /// <summary>The disk has room again.</summary>
    StoreWorks,

    /// <summary>The owner pauses a range.</summary>
    Pause,

    /// <summary>The owner resumes a range.</summary>
    Resume,

    /// <summary>The owner cancels a range.</summary>
    Cancel,

    /// <summary>A peer goes away.</summary>
    Disconnect,

    /// <summary>A peer comes back.</summary>
    Reconnect,

    /// <summary>The sequencer leaves the newest blocks of all chains (<see cref="SimChain.Leaves"/>) and goes on with
    /// others.</summary>
    Replace,
}
