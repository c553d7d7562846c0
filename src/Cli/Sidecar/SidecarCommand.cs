using System.CommandLine;
using System.Net;
using OpSync.Cli.Arguments;
using OpSync.Cli.Remote;
using OpSync.Cli.Server;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;
using OpSync.Hosting.AdminTokens;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Sidecar;

/// <summary><c>opsync sidecar</c>: stands in for a replica's op-node toward probes and dashboards.</summary>
internal sealed class SidecarCommand
{
    private const string DefaultRpc = "http://127.0.0.1:8545";
    private const int DefaultPort = 8647;

    private readonly Option<string?> _rpc = Flag.Of<string?>("--rpc", "URL", $"The client's JSON-RPC (default: {DefaultRpc})");

    private readonly Option<string[]> _gateways =
        Flag.Of<string[]>("--gateway", "URL", $"URL of OpSync; repeat it for several (default: {RemoteOptions.Variable})");

    private readonly Option<string[]> _nodes =
        Flag.Of<string[]>("--node", "NAME", "The node's name in OpSync; repeat it for alternatives (default: the host name)");

    private readonly Option<string?> _token =
        Flag.Of<string?>("--token-file", "FILE", "File with a read token (default: the token in OPSYNC_TOKEN)");

    private readonly Option<string?> _stateDir = Flag.Of<string?>(
        "--state-dir", "DIR", "Directory that keeps a drain across restarts (default: STATE_DIRECTORY, or in ~/.local/state)");

    private readonly Option<TimeSpan?> _maxLag =
        Durations.Option("--max-lag", "Maximum age of the client's head (default: 30s behind the node's configured head)");

    private readonly Option<string?> _listen =
        Flag.Of<string?>("--listen", "IP:PORT", $"Address for /readyz and /livez (default: 0.0.0.0:{DefaultPort})");

    private readonly Option<string?> _opNodeListen =
        Flag.Of<string?>("--op-node-listen", "IP:PORT", "Address for op-node's RPC, such as :9545 (default: off)");

    private readonly Option<string?> _metricsListen =
        Flag.Of<string?>("--metrics-listen", "IP:PORT", "Address for op-node's metrics, such as :7300 (default: off)");

    public static Command Create() => new SidecarCommand().Build();

    private Command Build()
    {
        Command command = new("sidecar", "Serve probes, and op-node's status and metrics, beside a client.")
        {
            _rpc, _gateways, _nodes, _token, _stateDir, _maxLag, _listen, _opNodeListen, _metricsListen,
        };
        command.SetServerAction((parsed, stop) => SidecarHost.RunAsync(Read(parsed), TimeProvider.System, stop));
        return command;
    }

    private SidecarSettings Read(ParseResult parsed)
    {
        string[] gateways = ValueParser.Items(parsed.GetValue(_gateways));
        if (gateways is [] && Variables.Get(RemoteOptions.Variable) is { } variable) gateways = ValueParser.Items([variable]);
        if (gateways is []) throw new UsageException("No gateway is specified. Add --gateway with the URL of OpSync.");
        TimeSpan? maxLag = parsed.GetValue(_maxLag);
        if (maxLag == TimeSpan.Zero || maxLag > TimeSpan.FromDays(1))
            throw new UsageException($"Invalid --max-lag of {maxLag.Value.TotalSeconds} s: expected 1s to 1d.");

        SidecarSettings settings = new()
        {
            Rpc = ReadUrl(_rpc, parsed.GetValue(_rpc) ?? DefaultRpc),
            Gateways = [.. gateways.Select(g => ReadUrl(_gateways, g.TrimEnd('/') + "/"))],
            Nodes = [.. (parsed.GetValue(_nodes) ?? []).DefaultIfEmpty(Environment.MachineName).Select(ReadName)],
            Token = RemoteOptions.FindToken(parsed.GetValue(_token)),
            TokenFile = parsed.GetValue(_token),
            StateDir = FindStateDir(parsed.GetValue(_stateDir)),
            MaxLagSeconds = maxLag?.TotalSeconds,
            Listen = ReadEndPoint(parsed, _listen) ?? new IPEndPoint(IPAddress.Any, DefaultPort),
            OpNodeListen = ReadEndPoint(parsed, _opNodeListen),
            MetricsListen = ReadEndPoint(parsed, _metricsListen),
        };
        RejectSharedAddress(settings.Listen, settings.OpNodeListen, settings.MetricsListen);
        return settings;
    }

    /// <summary>systemd sets the variable for a unit with <c>StateDirectory=</c>, and separates several by colons.</summary>
    private static string? FindStateDir(string? flag)
    {
        string? given = flag ?? Variables.Get("STATE_DIRECTORY")?.Split(Path.PathSeparator)[0];
        return string.IsNullOrEmpty(given) ? AdminTokenStore.FindUserDirectory() : Path.GetFullPath(given);
    }

    private static void RejectSharedAddress(params IPEndPoint?[] all)
    {
        if (Array.Find(all, e => e is { Port: > 0 } && all.Count(e.Equals) > 1) is { } shared)
            throw new UsageException($"{shared} is used twice. Give each listen flag its own port.");
    }

    private static Uri ReadUrl(Option option, string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
            ? url
            : throw new UsageException($"Invalid {option.Name}: expected a URL that starts with http:// or https://.");

    private static string ReadName(string text)
    {
        string name = text.Replace(':', '-');   // as DNS discovery does with an IPv6 address
        return NodeGrainKey.IsValidName(name)
            ? name
            : throw new UsageException($"Invalid --node '{text}': expected a name as 'opsync nodes' lists it.");
    }

    private static IPEndPoint? ReadEndPoint(ParseResult parsed, Option<string?> option)
    {
        if (parsed.GetValue(option) is not { } text) return null;
        return SettingValues.TryEndPoint(text, out IPEndPoint? endPoint)
            ? endPoint
            : throw new UsageException($"Invalid {option.Name} '{text}': expected IP:PORT, or :PORT for all interfaces.");
    }
}
