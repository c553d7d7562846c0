using Microsoft.Extensions.Logging;

namespace OpSync.Hosting;

/// <summary>Configures log filters: OpSync logs at the chosen level, libraries log only failures.</summary>
internal static class LogLevels
{
    /// <param name="isStopping">
    /// Returns whether the process is shutting down. Calls between components then fail, which is of interest only when
    /// debugging. May be null.
    /// </param>
    public static ILoggingBuilder SetLevels(this ILoggingBuilder logging, LogLevel chosen, Func<bool>? isStopping = null)
    {
        logging.SetMinimumLevel(chosen);
        foreach (string library in (string[])["Microsoft", "System", "Orleans"]) Filter(library, LogLevel.Warning);

        // At each start it recommends a garbage collector that uses much more memory.
        Filter("Orleans.Runtime.Silo", LogLevel.Error);

        // At each start it misreports the machine's uptime as a stall.
        Filter("Orleans.Runtime.Watchdog", LogLevel.Error);

        // On a busy machine it logs every slow grain turn.
        Filter("Orleans.Runtime.Scheduler", LogLevel.Error);

        // They log each attempt. The caller logs the final failure.
        logging.AddFilter("Orleans.Storage.AdoNetGrainStorage", LogLevel.None);
        logging.AddFilter("OpSync.Storage.GrainStorage", LogLevel.None);

        // It logs each Orleans retry. If all retries fail, the caller gets the exception.
        logging.AddFilter("Polly", LogLevel.None);

        // They warn about failed calls, including calls to grains that stopped earlier in the shutdown.
        foreach (string caller in (string[])["OpSync.Grains", "OpSync.Silo.Hosting"])
            logging.AddFilter(caller, level => level >= chosen && !(level == LogLevel.Warning && IsQuiet()));
        return logging;

        void Filter(string category, LogLevel least) =>
            logging.AddFilter(category, level => level >= Stricter(chosen, least) && !IsQuiet());

        bool IsQuiet() => chosen > LogLevel.Debug && isStopping?.Invoke() == true;
    }

    private static LogLevel Stricter(LogLevel a, LogLevel b) => a > b ? a : b;
}
