namespace OpSync.Bench.Processes.Scale;

/// <summary>Reads the processor time of the runtime's thread that recompiles hot methods, from Linux's <c>/proc</c>.</summary>
internal static class BackgroundCompiler
{
    /// <summary>The environment variable without which an idle thread exits after 4 s, and its time is lost.</summary>
    public static readonly (string, string) KeepAlive = ("DOTNET_TC_BackgroundWorkerTimeoutMs", $"{int.MaxValue:x}");

    /// <summary>Returns zero for a process that has no such thread.</summary>
    public static TimeSpan ReadTime(ChildProcess process)
    {
        foreach (string thread in Directory.GetDirectories($"/proc/{process.Id}/task"))
        {
            try
            {
                if (!File.ReadAllText(Path.Combine(thread, "comm")).StartsWith(".NET Tiered", StringComparison.Ordinal)) continue;
                long nanoseconds = long.Parse(File.ReadAllText(Path.Combine(thread, "schedstat")).Split(' ')[0]);
                return TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
            }
            catch (IOException)
            {
                // Another thread has exited since the listing.
            }
        }

        return TimeSpan.Zero;
    }
}
