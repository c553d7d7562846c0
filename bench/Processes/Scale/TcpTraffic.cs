using System.Diagnostics;
using System.Text.RegularExpressions;

namespace OpSync.Bench.Processes.Scale;

/// <summary>A snapshot of the bytes that open TCP connections have received, from Linux's <c>ss</c>.</summary>
/// <remarks><c>/proc/PID/io</c> does not count <c>recv</c> and <c>send</c>.</remarks>
internal sealed partial class TcpTraffic
{
    private readonly Dictionary<(int Process, int LocalPort, int RemotePort), long> _received = [];

    public static async Task<TcpTraffic> ReadAsync()
    {
        ProcessTextOutput ss = await Process.RunAndCaptureTextAsync("ss", ["-tinpHO", "state", "established"]);
        TcpTraffic traffic = new();
        foreach (Match line in Connection().Matches(ss.StandardOutput))
        {
            traffic._received[(Number("process"), Number("local"), Number("remote"))] = long.Parse(line.Groups["bytes"].Value);

            int Number(string group) => int.Parse(line.Groups[group].Value);
        }

        return traffic;
    }

    /// <summary>Returns the bytes that a process has received since a snapshot, on the connections that are still open.</summary>
    /// <param name="remotePorts">Counts only connections to these ports; null for all.</param>
    public long ReceivedSince(TcpTraffic before, ChildProcess process, IEnumerable<int>? remotePorts = null) => _received
        .Where(c => c.Key.Process == process.Id && remotePorts?.Contains(c.Key.RemotePort) != false)
        .Sum(c => c.Value - before._received.GetValueOrDefault(c.Key));

    [GeneratedRegex(@":(?<local>\d+) +\S+:(?<remote>\d+) +users:.*?pid=(?<process>\d+).* bytes_received:(?<bytes>\d+)")]
    private static partial Regex Connection();
}
