using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace OpSync.Hosting;

/// <summary>Configures log filters: OpSync logs at the chosen level, libraries log only failures.</summary>
internal static class LogLevels
{
    /// <summary>Log categories of the components that call grains.</summary>
    private static readonly string[] GrainCallers = ["OpSync.Grains", "OpSync.Modules", "OpSync.Silo.Hosting"];

    /// <remarks>Calls between components fail while the host shuts down, which is logged only when debugging.</remarks>
    /// <param name="stop">Signals a shutdown that begins before the host has started.</param>
    /// <param name="hasQuietShutdown">True to omit the failures during shutdown even when debugging.</param>
    public static ILoggingBuilder SetLevels(
        this ILoggingBuilder logging, LogLevel chosen, CancellationToken stop, bool hasQuietShutdown = false)
    {
        // The host's lifetime depends on logging, so the filters cannot depend on it. It is resolved when the host is built.
        CancellationToken stopping = default;
        logging.Services.AddOptions<HostOptions>()
            .Configure<IHostApplicationLifetime>((_, lifetime) => stopping = lifetime.ApplicationStopping);
        logging.SetMinimumLevel(chosen);
        foreach (string library in (string[])["Microsoft", "System", "Orleans"]) Filter(library, LogLevel.Warning);

        // At each start it recommends a garbage collector that uses much more memory.
        Filter("Orleans.Runtime.Silo", LogLevel.Error);

        // At each start it misreports the machine's uptime as a stall.
        Filter("Orleans.Runtime.Watchdog", LogLevel.Error);

        // On a busy machine it logs every slow grain turn.
        Filter("Orleans.Runtime.Scheduler", LogLevel.Error);

        // Its Orleans base class logs every membership change.
        Filter("OpSync.Silo.Cluster.SiloProbeService", LogLevel.Warning);

        // They log each attempt. The caller logs the final failure.
        logging.AddFilter("Orleans.Storage.AdoNetGrainStorage", LogLevel.None);
        logging.AddFilter("OpSync.Storage.GrainStorage", LogLevel.None);

        // It logs each Orleans retry. If all retries fail, the caller gets the exception.
        logging.AddFilter("Polly", LogLevel.None);

        // They warn about failed calls, including calls to grains that stopped earlier in the shutdown.
        foreach (string caller in GrainCallers)
            logging.AddFilter(caller, level => level >= chosen && !(level == LogLevel.Warning && IsQuiet()));
        return logging;

        void Filter(string category, LogLevel least) =>
            logging.AddFilter(category, level => level >= Stricter(chosen, least) && !IsQuiet());

        bool IsQuiet() =>
            (hasQuietShutdown || chosen > LogLevel.Debug) && (stop.IsCancellationRequested || stopping.IsCancellationRequested);
    }

    private static LogLevel Stricter(LogLevel a, LogLevel b) => a > b ? a : b;
}
