using OpSync.Codec.OpStack;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.SimulationKit.Following;

/// <summary>A trusted source of one service, which can fail in any way until faults stop.</summary>
/// <param name="plan">The service's settings.</param>
internal sealed class SimSource(GossipWorld world, FollowerPlan plan, string name)
{
    private enum Mood
    {
        Well,
        Silent,

        /// <summary>Responds, but always with the same heads.</summary>
        Stopped,

        /// <summary>Missed a hardfork and keeps deriving different blocks, as kona-node does.</summary>
        Elsewhere,

        /// <summary>Reports a very old block as finalized.</summary>
        Restarting,
    }

    private Mood _mood;
    private TimeSpan _until;
    private SourceHeads? _last;

    public string Name => name;

    /// <summary>Returns the source's response.</summary>
    public SourceHeads? Poll()
    {
        if (world.IsFaultFree) _mood = Mood.Well;
        else if (world.Plan.HasWrongSources && world.Scheduler.Now >= _until)
        {
            _mood = world.Random.Next(2) == 0 ? Mood.Well : (Mood)world.Random.Next(1, 5);
            _until = world.Scheduler.Now + TimeSpan.FromSeconds(world.Random.Next(5, 400));
        }

        if (_mood == Mood.Silent) return null;
        if (_mood == Mood.Stopped && _last is not null) return _last;
        (L2BlockRef Head, SourceHeads Told)? seen = world.SeenBySource(plan, _mood == Mood.Elsewhere);
        if (seen is not { } now) return null;
        L2BlockRef? old = _mood == Mood.Restarting ? world.Tree.Ancestor(now.Head, 1) : null;
        ulong l1 = (ulong)world.Scheduler.Now.TotalSeconds;
        return _last =
            new SourceHeads(now.Told.Unsafe, old ?? now.Told.Safe, old ?? now.Told.Finalized, l1) { SkipsParentCheck = true };
    }
}
