using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>Replays the recorded RPC responses of op-supernode or kona-node, by path and method.</summary>
internal sealed class RecordedConsensusNode : IAsyncDisposable
{
    private readonly JsonObject[] _calls;
    private readonly HttpListener _listener;
    private readonly Task _serving;

    /// <param name="program">The prefix of a file in tests/Vectors/devnet.</param>
    public RecordedConsensusNode(string program)
    {
        string file = RepositoryRoot.Combine("tests", "Vectors", "devnet", $"{program}-answers.json");
        _calls = [.. JsonNode.Parse(File.ReadAllText(file))!.AsArray().OfType<JsonObject>()];

        // The recorded P2P port may belong to another program on this machine.
        foreach (JsonObject call in _calls) (call["result"] as JsonObject)?.Remove("addresses");
        _listener = new HttpListener { Prefixes = { Url } };
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public string Url { get; } = $"http://127.0.0.1:{FreePort.Find()}/";

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context = await _listener.AcceptAsync();
            JsonNode request = (await JsonNode.ParseAsync(context.Request.InputStream))!;
            JsonObject? call = Array.Find(_calls, c =>
                ((string?)c["path"] ?? "/") == context.Request.Url!.AbsolutePath && $"{c["method"]}" == $"{request["method"]}");
            string body = call?["result"] is { } result
                ? $"\"result\":{result.ToJsonString()}"
                : "\"error\":{\"code\":-32601,\"message\":\"Method not found\"}";
            string response = $"{{\"jsonrpc\":\"2.0\",\"id\":{request["id"]},{body}}}";
            context.Response.Close(Encoding.UTF8.GetBytes(response), willBlock: false);
        }
    }
}
