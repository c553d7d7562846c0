using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace OpSync.TestKit;

/// <summary>Responses of the recorded op-node in tests/Vectors/devnet, for an <see cref="RpcEndpoint"/>.</summary>
public static class DevnetOpNode
{
    /// <summary>Bound but not listening. The recorded peers get its port, so that no test dials another program.</summary>
    private static readonly Socket ClosedPort = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static readonly Lazy<Dictionary<string, string>> Answers = new(static () =>
    {
        Dictionary<string, string> methods = new()
        {
            ["rollupConfig"] = "optimism_rollupConfig",
            ["syncStatus"] = "optimism_syncStatus",
            ["version"] = "optimism_version",
            ["self"] = "opp2p_self",
            ["peers"] = "opp2p_peers",
        };
        string file = RepositoryRoot.Combine("tests", "Vectors", "devnet", "op-node-answers.json");
        ClosedPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string port = $"/tcp/{((IPEndPoint)ClosedPort.LocalEndPoint!).Port}/";
        using JsonDocument json = JsonDocument.Parse(File.ReadAllText(file)
            .Replace("/tcp/9700/", port, StringComparison.Ordinal).Replace("/tcp/9568/", port, StringComparison.Ordinal));
        return json.RootElement.EnumerateArray()
            .Where(c => methods.ContainsKey(c.GetProperty("case").GetString()!))
            .ToDictionary(
                c => methods[c.GetProperty("case").GetString()!],
                static c => "\"result\":" + c.GetProperty("answer").GetProperty("result").GetRawText());
    });

    /// <summary>The node's latest block.</summary>
    public const ulong Head = 782;

    /// <summary>Returns the response to a method, for <see cref="RpcEndpoint.Method"/>.</summary>
    public static string Answer(string method) => method == "admin_postUnsafePayload"
        ? "\"error\":{\"code\":-32602,\"message\":\"missing value for required argument 0\"}"
        : Answers.Value.GetValueOrDefault(method) ?? NoMethod(method);

    /// <summary>Returns the response of a node that runs without <c>--rpc.enable-admin</c>.</summary>
    public static string AnswerClosed(string method) =>
        method.StartsWith("admin_", StringComparison.Ordinal) ? NoMethod(method) : Answer(method);

    private static string NoMethod(string method) =>
        $"\"error\":{{\"code\":-32601,\"message\":\"the method {method} does not exist/is not available\"}}";
}
