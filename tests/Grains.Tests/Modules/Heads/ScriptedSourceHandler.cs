using System.Net;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;

namespace OpSync.Grains.Tests.Modules.Heads;

/// <summary>An HTTP handler that returns scripted responses of a trusted source and of the L1 endpoint l1.example.</summary>
internal sealed class ScriptedSourceHandler : HttpMessageHandler
{
    public JsonNode? Result { get; set; }

    /// <summary>The result for the finalized block; null to use the default result.</summary>
    public JsonNode? Finalized { get; set; }

    /// <summary>The rollup config; null to return <see cref="Result"/>.</summary>
    public JsonNode? Config { get; set; }

    /// <summary>Results that take precedence, by method.</summary>
    public Dictionary<string, JsonNode?> ByMethod { get; } = [];

    public bool IsL1Hanging { get; set; }

    /// <summary>Runs for each request of a proof, whose response waits for the returned task.</summary>
    public Func<Task> ProofDelay { get; set; } = static () => Task.CompletedTask;

    /// <summary>A method that returns a server error, or null.</summary>
    public string? FailingMethod { get; set; }

    /// <summary>The message of that error.</summary>
    public string FailureMessage { get; set; } = "unavailable";

    /// <summary>A method that returns HTTP 429, or null.</summary>
    public string? LimitedMethod { get; set; }

    /// <summary>The L1 endpoint's result; null to use the default result.</summary>
    public JsonNode? OfL1 { get; set; }

    /// <summary>The complete response body, or "404" for that status.</summary>
    public string? Answer { get; set; }

    public Dictionary<string, string> Headers { get; private set; } = [];

    public string Asked { get; private set; } = "";

    /// <summary>Supported paths and methods; null for all.</summary>
    public string[]? Known { get; set; }

    /// <summary>The path of the last request.</summary>
    public string Path { get; private set; } = "";

    public static Hash32 Hash(ulong number) => new([.. Enumerable.Repeat((byte)number, Hash32.Size)]);

    /// <summary>Returns a result of optimism_syncStatus.</summary>
    public static JsonObject Status(ulong tip, ulong safe, ulong finalized, bool isKnown = true)
    {
        JsonObject L1(ulong number) => new()
        {
            ["hash"] = Hash(number).ToString(),
            ["number"] = number,
            ["parentHash"] = Hash(number).ToString(),
            ["timestamp"] = number,
        };
        JsonObject L2(ulong number)
        {
            JsonObject block = L1(number);
            block["l1origin"] = new JsonObject { ["hash"] = Hash(isKnown ? 9UL : 0).ToString(), ["number"] = 0 };
            block["sequenceNumber"] = 0;
            return block;
        }

        JsonObject status = [];
        foreach (string key in (string[])["current_l1", "current_l1_finalized", "head_l1", "safe_l1", "finalized_l1"])
            status[key] = L1(isKnown ? 9UL : 0);
        foreach ((string key, ulong number) in ((string, ulong)[])
            [("unsafe_l2", tip), ("safe_l2", safe), ("finalized_l2", finalized), ("pending_safe_l2", safe), (
                "cross_unsafe_l2", tip), ("local_safe_l2", safe)])
            status[key] = L2(number);
        return status;
    }

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (IsL1Hanging && request.RequestUri!.Host == "l1.example") await Task.Delay(Timeout.Infinite, cancellationToken);
        Headers = request.Headers.ToDictionary(
            static h => h.Key, static h => string.Join(' ', h.Value), StringComparer.OrdinalIgnoreCase);
        Asked = await request.Content!.ReadAsStringAsync(cancellationToken);
        if (Answer == "404") return new HttpResponseMessage(HttpStatusCode.NotFound);
        Path = request.RequestUri!.AbsolutePath;
        string method = (string)JsonNode.Parse(Asked)!["method"]!;
        if (method == "optimism_safeHeadAtL1Block") await ProofDelay().WaitAsync(cancellationToken);
        if (method == LimitedMethod) return new HttpResponseMessage(HttpStatusCode.TooManyRequests);
        JsonNode? result = OfL1 is not null && request.RequestUri.Host == "l1.example" ? OfL1
            : Config is not null && method == "optimism_rollupConfig" ? Config
            : Finalized is not null && Asked.Contains("finalized", StringComparison.Ordinal) ? Finalized : Result;
        result = ByMethod.GetValueOrDefault(method, result);
        string text = Known?.Contains($"{Path} {method}") == false
            ? """{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"the method does not exist"}}"""
            : method == FailingMethod
            ? $$$"""{"jsonrpc":"2.0","id":1,"error":{"code":-32000,"message":"{{{FailureMessage}}}"}}"""
            : Answer
            ?? new JsonObject { ["jsonrpc"] = "2.0", ["id"] = 1, ["result"] = result?.DeepClone() }.ToJsonString();
        return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(text) };
    }
}
