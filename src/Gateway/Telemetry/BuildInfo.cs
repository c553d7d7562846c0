using System.Diagnostics.Metrics;
using System.Reflection;

namespace OpSync.Gateway.Telemetry;

/// <summary>Exports the version and commit of this process as labels of a constant gauge.</summary>
internal static class BuildInfo
{
    private static readonly Lazy<ObservableGauge<int>> Gauge = new(static () =>
    {
        // The SDK formats this as VERSION+COMMIT, and omits the commit outside a Git repository.
        string[] parts =
            typeof(BuildInfo).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!
                .InformationalVersion.Split('+');
        Measurement<int> info = new(1, new("version", parts[0]), new("commit", parts is [_, var commit] ? commit : "unknown"));
        return new Meter("OpSync.Build").CreateObservableGauge(
            "opsync.build.info", () => info, null, "Always 1. The labels give the version and commit.");
    });

    /// <summary>Creates the gauge, once per process.</summary>
    public static void Register() => _ = Gauge.Value;
}
