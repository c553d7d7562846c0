namespace OpSync.GrainSimulationKit;

/// <summary>A fault or event injected into the process under test.</summary>
/// <param name="At">Time after the start.</param>
/// <param name="Kind">The kind of event.</param>
/// <param name="Target">The affected range or peer, if any.</param>
internal readonly record struct InjectedFault(TimeSpan At, DisturbanceKind Kind, string Target = "");

/// <summary>Kinds of disturbance.</summary>
internal enum DisturbanceKind
{
    /// <summary>The process is killed and started again.</summary>
    Restart,

    /// <summary>The process is restarted with a corrected chain config.</summary>
    CorrectRules,

    /// <summary>Range grains are deactivated; a periodic review reactivates them.</summary>
    LoseRange,

    /// <summary>Chain grains are deactivated.</summary>
    LoseChain,

    /// <summary>Peer grains are deactivated.</summary>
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

    /// <summary>A peer disconnects.</summary>
    Disconnect,

    /// <summary>A peer reconnects.</summary>
    Reconnect,

    /// <summary>The sequencer reorgs the latest blocks of all chains (<see cref="SimChain.Leaves"/>).</summary>
    Replace,
}
