using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse.Kit;

/// <summary>An <c>opsync up</c> process with default limits that serves a stored chain.</summary>
public sealed class GatewayTarget : Fixture
{
    /// <summary>Number of blocks in the chain.</summary>
    public const int Blocks = 40;

    /// <summary>Maximum peak resident memory above that of the idle process, across all tests.</summary>
    private const long MemoryMoreMax = 200L << 20;


    private readonly TempDirectory _temp = new();
    private Process _process = null!;
    private Task<string> _errors = null!;
    private ProcessStats _idle;

    /// <summary>The listen address.</summary>
    internal Uri Address { get; private set; } = null!;

    /// <summary>Token with all scopes. The next two have all scopes except admin, and only the read scope.</summary>
    internal string Admin { get; private set; } = "";

    internal string Syncer { get; private set; } = "";

    internal string Reader { get; private set; } = "";

    /// <summary>Chain id.</summary>
    internal ulong ChainId { get; private set; }

    /// <summary>Path of the JSON-RPC route.</summary>
    internal string Rpc => $"/rpc/{ChainId}";

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    protected override async ValueTask StartAsync()
    {
        (await Opsync.RunAsync(
            "demo-chain", "--rollup", _temp["rollup.json"], "--data-dir", _temp["source"],
            "--blocks", $"{Blocks}", "--profile", "Default"))
            .ExpectExit(0);
        ChainId = (ulong)JsonNode.Parse(await File.ReadAllTextAsync(_temp["rollup.json"]))!["l2_chain_id"]!;
        JsonArray tokens = [];
        Admin = NewToken(tokens, "admin", "read", "sync", "admin");
        Syncer = NewToken(tokens, "syncer", "read", "sync");
        Reader = NewToken(tokens, "reader", "read");
        JsonObject config = new()
        {
            ["dataDir"] = "data",
            ["chains"] = new JsonArray(new JsonObject { ["rollup"] = "rollup.json", ["name"] = "demo", ["dataDir"] = "source" }),
            ["http"] = new JsonObject { ["listen"] = new JsonArray("127.0.0.1:0"), ["tokens"] = tokens },
            ["p2p"] = new JsonObject { ["listen"] = new JsonArray("none") },
            ["log"] = new JsonObject { ["level"] = "warning" },
        };
        await File.WriteAllTextAsync(_temp["opsync.json"], config.ToJsonString());
        _process = Opsync.Start("up", "--config", _temp["opsync.json"]);
        _errors = _process.StandardError.ReadToEndAsync();
        string? address = await _process.StandardOutput.ReadLineAsync(CancellationToken.None).AsTask().WaitAsync(TestTime.Max);
        if (address is null) Assert.Fail("up ended: " + await _errors);
        Address = new Uri(address);

        // Warm up each code path once before measuring the idle baseline.
        await AskAsync();
        _idle = ProcessStats.Of(_process.Id);
    }

    protected override async ValueTask StopAsync()
    {
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync(CancellationToken.None);
        _process.Dispose();
        _temp.Dispose();
    }

    internal HttpClient NewClient(string? token)
    {
        HttpClient client = new() { BaseAddress = Address, Timeout = TimeSpan.FromSeconds(60) };
        if (token is not null) client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return client;
    }

    /// <summary>
    /// Returns the method and path of every REST route in the process's OpenAPI document, with parameters filled in.
    /// </summary>
    internal async Task<List<(string Method, string Path)>> RoutesAsync()
    {
        using HttpClient client = NewClient(Admin);
        JsonNode document = JsonNode.Parse(await client.GetStringAsync("/openapi/v1.json", Ct))!;
        List<(string, string)> routes = [];
        // see Rpc
        foreach ((string template, JsonNode? operations) in document["paths"]!.AsObject()
            .Where(static p => !p.Key.StartsWith("/rpc/", StringComparison.Ordinal)))
        {
            string path = template.Replace("{chain}", "demo", StringComparison.Ordinal)
                .Replace("{block}", "1", StringComparison.Ordinal)
                .Replace("{number}", "1", StringComparison.Ordinal)
                .Replace("{id}", $"{ChainId}-0192f0c0aaaabbbbccccddddeeeeffff", StringComparison.Ordinal)
                .Replace("{hash}", "0x" + new string('1', 64), StringComparison.Ordinal)
                .Replace("{state}", "0x" + new string('1', 64), StringComparison.Ordinal).Replace(
                    "{node}", "n", StringComparison.Ordinal)
                .Replace("{peer}", "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a", StringComparison.Ordinal);
            Assert.DoesNotContain("{", path, StringComparison.Ordinal);
            routes.AddRange(operations!.AsObject().Select(o => (o.Key.ToUpperInvariant(), path)));
        }

        return routes;
    }

    /// <summary>
    /// Opens a connection and sends the request. The receive buffer is small, so unread response data stays in the server.
    /// </summary>
    internal async Task<Socket> ConnectAsync(string request)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 8 << 10, NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, Address.Port, Ct);
        await socket.SendAsync(Encoding.ASCII.GetBytes(request), Ct);
        return socket;
    }

    /// <summary>Builds a raw HTTP request.</summary>
    internal static string Request(string method, string path, string token, string body = "", int? length = null) =>
        $"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\nContent-Type: application/json\r\n"
        + $"Content-Length: {length ?? body.Length}\r\n\r\n{body}";

    /// <summary>Asserts that other callers are served during the abuse.</summary>
    internal async Task AssertServesAsync(string during) => Report($"{during}: served within {await AskAsync():0.000} s");

    /// <summary>Final check of every test: the service responds, and its peak memory stayed within the limit.</summary>
    internal async Task AssertUnharmedAsync()
    {
        double seconds = await AskAsync();
        ProcessStats figures = ProcessStats.Of(_process.Id);
        Report($"served after {seconds:0.000} s; idle {_idle}; now {figures}; peak {figures.MemoryPeak >> 20} MiB");
        Assert.True(
            figures.MemoryPeak <= _idle.Memory + MemoryMoreMax,
            $"{figures.MemoryPeak >> 20} MiB at the worst, {_idle.Memory >> 20} MiB when idle");
    }

    /// <summary>Fails unless status, block and JSON-RPC requests succeed. Returns the elapsed seconds.</summary>
    private async Task<double> AskAsync()
    {
        long started = Stopwatch.GetTimestamp();
        using HttpClient client = NewClient(Admin);
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(Ct);
        timeout.CancelAfter(TestTime.Max);
        foreach (string path in (string[])["/v1/status", "/v1/chains/demo/blocks/3", "/readyz"])
        {
            using HttpResponseMessage response = await client.GetAsync(path, timeout.Token);
            Assert.True(
                response.IsSuccessStatusCode,
                $"{path}: {(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Ct)}");
        }

        using StringContent call = new(
            """{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["0x3",true]}""",
            new MediaTypeHeaderValue("application/json"));
        using HttpResponseMessage answer = await client.PostAsync(Rpc, call, timeout.Token);
        Assert.Equal("0x3", (string?)JsonNode.Parse(await answer.Content.ReadAsStringAsync(Ct))!["result"]!["number"]);
        return Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    private static string NewToken(JsonArray tokens, string name, params string[] scopes)
    {
        string token = "opsync_" + Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32));
        string hash = "sha256:" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));
        tokens.Add(new JsonObject
        {
            ["name"] = name,
            ["hash"] = hash,
            ["scopes"] = new JsonArray([.. scopes.Select(static s => (JsonNode)s)])
        });
        return token;
    }

    private static void Report(FormattableString text) =>
        TestContext.Current.TestOutputHelper!.WriteLine(text.ToString(CultureInfo.InvariantCulture));
}
