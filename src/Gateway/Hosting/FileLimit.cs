using System.Globalization;

namespace OpSync.Gateway.Hosting;

/// <summary>How many files this process may open. Each connection is one: where they run out, nobody gets in any more, and not
/// even a block can be stored.</summary>
internal static class FileLimit
{
    /// <summary>What a service needs besides its callers: peers, nodes, sources, databases, and files of its own.</summary>
    private const int ReservedFiles = 512;

    /// <summary>The limit of this process; null where nobody tells.</summary>
    public static int? Read()
    {
        const string limits = "/proc/self/limits";
        return File.Exists(limits) ? Parse(File.ReadAllText(limits)) : null;
    }

    /// <summary>Finds the limit in a text such as <c>Max open files  1024  524288  files</c>. The first number is what
    /// counts.</summary>
    public static int? Parse(string limits)
    {
        const string name = "Max open files";
        string? line = Array.Find(limits.Split('\n'), static l => l.StartsWith(name, StringComparison.Ordinal));
        string? first = line?[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out int count) ? count : null;
    }

    /// <summary>Connections of callers that leave enough for everything else.</summary>
    public static int ConnectionsOf(int files) => Math.Max(files - ReservedFiles, files / 4);
}
