using System.Net;

namespace OpSync.Cli.Sidecar;

/// <summary>The validated flags of <c>opsync sidecar</c>.</summary>
internal sealed class SidecarSettings
{
    public required Uri Rpc { get; init; }

    public required IReadOnlyList<Uri> Gateways { get; init; }

    /// <summary>The names that the node may have, in order of preference.</summary>
    public required IReadOnlyList<string> Nodes { get; init; }

    /// <summary>The token at startup, or null.</summary>
    public string? Token { get; init; }

    /// <summary>The file from which the token was read, or null.</summary>
    public string? TokenFile { get; init; }

    /// <summary>Absolute path of the directory for the sidecar's state; null if the user has no home directory.</summary>
    public string? StateDir { get; init; }

    public double? MaxLagSeconds { get; init; }

    public required IPEndPoint Listen { get; init; }

    public IPEndPoint? OpNodeListen { get; init; }

    public IPEndPoint? MetricsListen { get; init; }
}
