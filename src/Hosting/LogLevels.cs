using Microsoft.Extensions.Logging;

namespace OpSync.Hosting;

/// <summary>Who writes what to the log of a process: OpSync from the level that was chosen on, libraries only what is a fault.</summary>
internal static class LogLevels
{
    /// <param name="isStopping">Says whether the process stops. Its parts miss each other then, which only tells who looks for
    /// faults of the program; null where nobody says it.</param>
    public static ILoggingBuilder SetLevels(this ILoggingBuilder logging, LogLevel chosen, Func<bool>? isStopping = null)
    {
        logging.SetMinimumLevel(chosen);
        foreach (string library in (string[])["Microsoft", "System", "Orleans"]) Filter(library, LogLevel.Warning);

        // At each start it recommends a garbage collector that takes much more memory.
        Filter("Orleans.Runtime.Silo", LogLevel.Error);

        // At each start it takes the time since the machine was started for a stall.
        Filter("Orleans.Runtime.Watchdog", LogLevel.Error);

        // On a busy machine it names each turn that took longer than usual.
        Filter("Orleans.Runtime.Scheduler", LogLevel.Error);

        // They log each attempt. The caller logs the final failure.
        logging.AddFilter("Orleans.Storage.AdoNetGrainStorage", LogLevel.None);
        logging.AddFilter("OpSync.Storage.GrainStorage", LogLevel.None);

        // It writes a line for each attempt of Orleans. If all fail, the caller gets the exception.
        Filter("Polly", LogLevel.Error);

        // They warn of calls that failed, also of those to grains that have stopped before them.
        foreach (string caller in (string[])["OpSync.Grains", "OpSync.Silo.Hosting"])
            logging.AddFilter(caller, level => level >= chosen && !(level == LogLevel.Warning && IsQuiet()));
        return logging;

        void Filter(string category, LogLevel least) =>
            logging.AddFilter(category, level => level >= Stricter(chosen, least) && !IsQuiet());

        bool IsQuiet() => chosen > LogLevel.Debug && isStopping?.Invoke() == true;
    }

    private static LogLevel Stricter(LogLevel a, LogLevel b) => a > b ? a : b;
}
