using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>The world around a <see cref="ClientFeed"/>.</summary>
public interface IFeedWorld
{
    EventScheduler Agenda { get; }

    Trace Trace { get; }

    /// <summary>A time that anything takes.</summary>
    TimeSpan Short();

    /// <summary>A client is about to hear of heads.</summary>
    /// <param name="heads">They.</param>
    /// <param name="said">The safe head that the trusted source had named last when they were decided.</param>
    void OnChoose(NodeStep.Choose heads, BlockId? said);
}
