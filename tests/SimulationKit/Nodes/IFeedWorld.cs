using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>The simulation that hosts a <see cref="ClientFeed"/>.</summary>
public interface IFeedWorld
{
    EventScheduler Scheduler { get; }

    Trace Trace { get; }

    /// <summary>Returns a short random latency.</summary>
    TimeSpan Short();

    /// <summary>Called before a forkchoice update is sent to a client.</summary>
    /// <param name="heads">The heads being sent.</param>
    /// <param name="said">The trusted source's latest safe head at the time the heads were chosen.</param>
    void OnChoose(NodeStep.UpdateForkchoice heads, BlockId? said);
}
