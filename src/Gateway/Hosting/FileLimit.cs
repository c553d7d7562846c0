using System.Globalization;

namespace OpSync.Gateway.Hosting;

/// <summary>
/// The process's open file limit. Each connection uses a descriptor; if they run out, no connection can be accepted and no block
/// stored.
/// </summary>
internal static class FileLimit
{
    /// <summary>Descriptors reserved for peers, nodes, trusted sources, databases and files.</summary>
    private const int ReservedFiles = 512;

    /// <summary>Returns this process's limit, or null if it is unknown.</summary>
    public static int? Read()
    {
        const string limits = "/proc/self/limits";
        return File.Exists(limits) ? Parse(File.ReadAllText(limits)) : null;
    }

    /// <summary>Parses the soft limit, the first number in a line such as <c>Max open files  1024  524288  files</c>.</summary>
    public static int? Parse(string limits)
    {
        const string name = "Max open files";
        string? line = Array.Find(limits.Split('\n'), static l => l.StartsWith(name, StringComparison.Ordinal));
        string? first = line?[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out int count) ? count : null;
    }

    /// <summary>Returns the number of caller connections that leaves enough descriptors for other uses.</summary>
    public static int ConnectionsOf(int files) => Math.Max(files - ReservedFiles, files / 4);
}
