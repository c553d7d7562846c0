using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Detects restarts of a node's process, including those that are over before its driver's next call.</summary>
internal interface IProcessRestartDetector
{
    /// <summary>Monitors a node in the background until it is stopped.</summary>
    /// <param name="onRestart">Called at least once per restart, on any thread.</param>
    Task RunAsync(NodeAddress node, Action onRestart, CancellationToken stop);
}
