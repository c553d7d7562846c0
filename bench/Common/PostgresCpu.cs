using System.Globalization;
using OpSync.TestKit;

namespace OpSync.Bench;

/// <summary>Reads the processor time of a PostgreSQL server from Linux's <c>/proc</c>.</summary>
internal static class PostgresCpu
{
    /// <summary>The unit of the times in <c>/proc/PID/stat</c>, which is the same on all common architectures.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    /// <summary>Returns the user and system time of all the server's processes, including those that have exited.</summary>
    public static TimeSpan Read(PostgresServer server)
    {
        string postmaster = File.ReadLines(Path.Combine(server.Directory, "data", "postmaster.pid")).First();
        long ticks = 0;
        foreach (string process in Directory.GetDirectories("/proc"))
        {
            // After the command's name, field 1 is the parent. Fields 11 to 14 are the own times and those of exited children.
            string[] fields = ReadFields(process);
            if (fields.Length == 0 || (Path.GetFileName(process) != postmaster && fields[1] != postmaster)) continue;
            ticks += fields[11..15].Sum(static field => long.Parse(field, CultureInfo.InvariantCulture));
        }

        return ticks * Tick;
    }

    /// <summary>Returns no fields for a directory that is not that of a running process.</summary>
    private static string[] ReadFields(string process)
    {
        if (!Path.GetFileName(process).All(char.IsAsciiDigit)) return [];
        try
        {
            string stat = File.ReadAllText(Path.Combine(process, "stat"));
            return stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        }
        catch (IOException)
        {
            return [];
        }
    }
}
