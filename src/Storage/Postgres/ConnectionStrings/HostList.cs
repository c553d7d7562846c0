using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Handles Npgsql's list of hosts, such as <c>a:5433,[::1]:5434,/run/postgresql</c>.</summary>
internal static partial class HostList
{
    /// <summary>True if every entry is a name or an address with an optional port, a socket directory, or empty.</summary>
    public static bool IsValid(string hosts) => Split(hosts).All(IsValidEntry);

    public static bool HasEmptyEntry(string hosts) => Split(hosts).Contains("");

    public static bool HasOnlySockets(string hosts) => Split(hosts).All(IsSocket);

    public static bool HasSocket(string hosts) => Split(hosts).Any(IsSocket);

    /// <summary>True if every entry is a socket directory, <c>localhost</c> or a loopback address.</summary>
    public static bool IsLocal(string hosts) => Split(hosts).All(static entry => IsSocket(entry) || IsLoopback(entry));

    /// <summary>Joins libpq's separate lists of hosts and ports. An empty port is the default one.</summary>
    /// <exception cref="DatabaseRefusedException">The ports are invalid, or their number differs from that of hosts.</exception>
    public static string WithPorts(string hosts, string ports)
    {
        string[] hostEntries = Split(hosts);
        string[] portEntries = Split(ports);
        if (hostEntries.Length != portEntries.Length)
            throw ConnectionStringError.Invalid("'port' must have one entry, or one for each host.");
        if (!portEntries.All(static p => p.Length == 0 || IsPort(p))) throw ConnectionStringError.InvalidValue("port");
        return string.Join(',', hostEntries.Zip(portEntries, WithPort));
    }

    private static string WithPort(string host, string port)
    {
        if (host.Length == 0 || port.Length == 0) return host;
        bool needsBrackets = host.Contains(':', StringComparison.Ordinal) && !host.StartsWith('[');
        return needsBrackets ? $"[{host}]:{port}" : $"{host}:{port}";
    }

    private static string[] Split(string list) => list.Split(',', StringSplitOptions.TrimEntries);

    private static bool IsValidEntry(string entry)
    {
        if (IsSocket(entry)) return !FurtherParameter().IsMatch(entry);
        Match match = HostAndPort().Match(entry);
        if (!match.Success) return IPAddress.TryParse(entry, out _);
        return match.Groups["port"] is not { Success: true } port || IsPort(port.Value);
    }

    private static bool IsSocket(string entry) => entry.StartsWith('@') || Path.IsPathRooted(entry);

    private static bool IsLoopback(string entry) => entry.Split(':')[0].Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPEndPoint.TryParse(entry, out IPEndPoint? endpoint) && IPAddress.IsLoopback(endpoint.Address));

    private static bool IsPort(string text) => ushort.TryParse(text, CultureInfo.InvariantCulture, out ushort port) && port > 0;

    [GeneratedRegex(@"^(?:\[[\w:.%-]+\]|[^\s=;/@?&:\[\]]*)(?::(?<port>[^:]*))?\z")]
    private static partial Regex HostAndPort();

    [GeneratedRegex(@"\s.*=", RegexOptions.Singleline)]
    private static partial Regex FurtherParameter();
}
