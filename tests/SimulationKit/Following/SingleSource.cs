using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.SimulationKit.Following;

/// <summary>Reports heads for tests with one trusted source.</summary>
internal static class SingleSource
{
    public static void Report(this HeadReconciler reconciler, SourceHeads heads, Instant now)
    {
        reconciler.Sources.SetSources(["source"]);
        reconciler.Sources.OnResponse("source", heads, now);
    }
}
