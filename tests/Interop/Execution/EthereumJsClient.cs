using System.Buffers.Text;
using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Execution;

/// <summary>An execution client with an Engine API, running in its own process with no peers.</summary>
/// <remarks>
/// Within a test run, all clients with the same hardfork setting share a genesis and build the same blocks, so one's blocks can
/// be fed to another. Without peers, a block it reported as SYNCING or ACCEPTED keeps that status until it is resent.
/// </remarks>
internal sealed class EthereumJsClient : IAsyncDisposable
{
    /// <summary>Chain ID in its genesis.</summary>
    public const ulong ChainId = 901;

    private const int BlockSeconds = 2;

    // Allows 300 blocks without future timestamps.
    private const int GenesisAge = 300 * BlockSeconds;

    private const int OutputMax = 50;

    private const string ZeroHash = "0x0000000000000000000000000000000000000000000000000000000000000000";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private static readonly long GenesisTime = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - GenesisAge;

    private readonly Process _process;
    private readonly bool _isPrague, _ownsDirectory;
    private readonly HttpClient _client = new();
    private readonly Queue<string> _output = new();

    private EthereumJsClient(Process process, bool isPrague, string directory, bool ownsDirectory, Settings settings)
    {
        (_process, _isPrague, DataDirectory, _ownsDirectory) = (process, isPrague, directory, ownsDirectory);
        (Rpc, Engine) = (new Uri($"http://127.0.0.1:{settings.RpcPort}"), new Uri($"http://127.0.0.1:{settings.EnginePort}"));
        JwtSecret = Convert.FromHexString(settings.JwtSecret);
    }

    /// <summary>The public JSON-RPC endpoint.</summary>
    public Uri Rpc { get; }

    /// <summary>The authenticated Engine API endpoint.</summary>
    public Uri Engine { get; }

    /// <summary>The JWT secret for <see cref="Engine"/>.</summary>
    public byte[] JwtSecret { get; }

    /// <summary>A file containing <see cref="JwtSecret"/> in hex, the format that clients expect.</summary>
    public string JwtFile => JwtFileIn(DataDirectory);

    /// <summary>Directory with all of the client's data.</summary>
    public string DataDirectory { get; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts the client. Skips the calling test if it is unavailable.</summary>
    /// <param name="isPrague">Whether Prague, and not only Cancun, is active from genesis.</param>
    /// <param name="dataDirectory">
    /// Directory of a killed client with the same hardfork setting, to resume from with the same addresses and secret. If null, a
    /// new chain starts in a directory that is deleted with the client.
    /// </param>
    public static async Task<EthereumJsClient> StartAsync(bool isPrague, string? dataDirectory = null)
    {
        string packages = await JsEnvironment.RequireAsync("engine");
        string directory = dataDirectory ?? Directory.CreateTempSubdirectory("opsync-engine-").FullName;
        Settings settings = await PrepareAsync(directory, isPrague);
        string[] arguments =
        [
            Path.Combine(packages, "node_modules", "@ethereumjs", "client", "dist", "esm", "bin", "cli.js"),
            "--gethGenesis", GenesisFileIn(directory), "--dataDir", Path.Combine(directory, "chain"), "--logFile=false",
            "--sync", "none", "--discV4=false", "--discDns=false",
            "--rpc", "--rpcAddr", "127.0.0.1", "--rpcPort", $"{settings.RpcPort}",
            "--rpcEngine", "--rpcEngineAddr", "127.0.0.1", "--rpcEnginePort", $"{settings.EnginePort}",
            "--jwtSecret", JwtFileIn(directory),
        ];
        Process process = Process.Start(new ProcessStartInfo("node", arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        EthereumJsClient client = new(process, isPrague, directory, dataDirectory is null, settings);
        try
        {
            await client.WaitAsync();
            return client;
        }
        catch
        {
            await client.DisposeAsync();
            throw;
        }
    }

    /// <summary>Calls a public JSON-RPC method and returns its result, which may be null.</summary>
    public Task<JsonNode?> CallAsync(string method, params object[] parameters) => PostAsync(Rpc, null, method, parameters);

    /// <summary>Calls an Engine API method with a fresh token and returns its result.</summary>
    public Task<JsonNode?> EngineAsync(string method, params object[] parameters) =>
        PostAsync(Engine, new AuthenticationHeaderValue("Bearer", CreateToken()), method, parameters);

    /// <summary>
    /// Builds blocks on the latest block and makes them canonical. The safe and finalized blocks are reset to genesis.
    /// </summary>
    public async Task BuildAsync(int count)
    {
        JsonNode latest = (await CallAsync("eth_getBlockByNumber", "latest", false))!;
        string head = (string)latest["hash"]!;
        ulong number = Number(latest["number"]), time = Number(latest["timestamp"]);
        for (int i = 0; i < count; i++)
        {
            string unique = $"0x{++number:x64}";
            string id = (string)(await FollowAsync(head, new
            {
                timestamp = $"0x{time += BlockSeconds:x}",
                prevRandao = unique,
                suggestedFeeRecipient = "0x4200000000000000000000000000000000000011",
                withdrawals = Array.Empty<object>(),
                parentBeaconBlockRoot = unique,
            }))["payloadId"]!;
            JsonNode built = (await EngineAsync(_isPrague ? "engine_getPayloadV4" : "engine_getPayloadV3", id))!;
            JsonNode payload = built["executionPayload"]!;
            object[] block = [payload, Array.Empty<string>(), unique];
            AssertValid(_isPrague
                ? await EngineAsync("engine_newPayloadV4", [.. block, built["executionRequests"]!])
                : await EngineAsync("engine_newPayloadV3", block));
            head = (string)payload["blockHash"]!;
        }

        await FollowAsync(head);
    }

    /// <summary>Returns the client's chain spec for OpSync, using the OP Stack hardforks with the same block format.</summary>
    public async Task<ChainSpec> ReadChainAsync()
    {
        JsonNode genesis = (await CallAsync("eth_getBlockByNumber", "0x0", false))!;
        return new ChainSpec(
            ChainId, new BlockId(0, Hash32.Parse((string)genesis["hash"]!)), Number(genesis["timestamp"]), default,
            ForkSchedule.FromGenesis(_isPrague ? Fork.Isthmus : Fork.Ecotone), new BlockTime(0, 1_000 * BlockSeconds));
    }

    /// <summary>Writes the <c>rollup.json</c> with which opsync follows its chain.</summary>
    public async Task WriteRollupAsync(string path) =>
        await File.WriteAllBytesAsync(path, RollupConfig.Write(await ReadChainAsync()), Token);

    /// <summary>Kills the process to simulate a crash. Its data remains until disposal.</summary>
    public async Task KillAsync()
    {
        if (!_process.HasExited) _process.Kill();
        await _process.WaitForExitAsync(CancellationToken.None);
    }

    /// <summary>Kills the process and deletes its data directory if this instance created it.</summary>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
        _client.Dispose();
        if (_ownsDirectory) Directory.Delete(DataDirectory, recursive: true);
    }

    private static string GenesisFileIn(string directory) => Path.Combine(directory, "genesis.json");

    private static string JwtFileIn(string directory) => Path.Combine(directory, "jwt.hex");

    /// <summary>Ports are stored with the data, so that a client has the same addresses after a crash.</summary>
    private static async Task<Settings> PrepareAsync(string directory, bool isPrague)
    {
        string file = Path.Combine(directory, "settings.json");
        if (File.Exists(file)) return JsonSerializer.Deserialize<Settings>(await File.ReadAllTextAsync(file, Token))!;
        Settings settings = new(FreePort.Find(), FreePort.Find(), Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32)));
        await File.WriteAllTextAsync(JwtFileIn(directory), settings.JwtSecret, Token);
        await File.WriteAllTextAsync(GenesisFileIn(directory), Genesis(isPrague), Token);
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(settings), Token);
        return settings;
    }

    private static string Genesis(bool isPrague) => $$"""
        {
          "config": {
            "chainId": {{ChainId}}, "terminalTotalDifficulty": 0, "terminalTotalDifficultyPassed": true,
            "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0, "byzantiumBlock": 0,
            "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0, "berlinBlock": 0, "londonBlock": 0,
            "mergeNetsplitBlock": 0, "shanghaiTime": 0, "cancunTime": 0{{(isPrague ? ", \"pragueTime\": 0" : "")}}
          },
          "timestamp": "0x{{GenesisTime:x}}", "gasLimit": "0x1c9c380", "baseFeePerGas": "0x3b9aca00",
          "difficulty": "0x0", "nonce": "0x0", "extraData": "0x", "mixHash": "{{ZeroHash}}",
          "coinbase": "0x0000000000000000000000000000000000000000", "alloc": {}
        }
        """;

    private static ulong Number(JsonNode? quantity) =>
        ulong.Parse(((string)quantity!).AsSpan(2), NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    /// <summary>Sets the head block and, if attributes are given, starts building the next block.</summary>
    private async Task<JsonNode> FollowAsync(string head, object? attributes = null)
    {
        object state = new { headBlockHash = head, safeBlockHash = ZeroHash, finalizedBlockHash = ZeroHash };
        JsonNode answer = (await EngineAsync("engine_forkchoiceUpdatedV3", attributes is null ? [state] : [state, attributes]))!;
        AssertValid(answer["payloadStatus"]);
        return answer;
    }

    private void AssertValid(JsonNode? status) =>
        Assert.True((string?)status?["status"] == "VALID", $"{status?.ToJsonString()}\n{LastOutput()}");

    private string CreateToken()
    {
        string claims = $$"""{"iat":{{TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()}}}""";
        string text = $"{Encode("""{"alg":"HS256","typ":"JWT"}"""u8)}.{Encode(Encoding.UTF8.GetBytes(claims))}";
        return $"{text}.{Encode(HMACSHA256.HashData(JwtSecret, Encoding.UTF8.GetBytes(text)))}";

        static string Encode(ReadOnlySpan<byte> bytes) => Base64Url.EncodeToString(bytes);
    }

    private async Task<JsonNode?> PostAsync(Uri url, AuthenticationHeaderValue? token, string method, object[] parameters)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, url)
        {
            Content = JsonContent.Create(new { jsonrpc = "2.0", id = 1, method, @params = parameters }),
        };
        request.Headers.Authorization = token;
        using HttpResponseMessage response = await _client.SendAsync(request, Token);
        string text = await response.Content.ReadAsStringAsync(Token);
        if (!response.IsSuccessStatusCode) throw new InvalidOperationException($"{method}: {response.StatusCode} {text}");
        JsonObject answer = JsonNode.Parse(text)!.AsObject();
        return answer.ContainsKey("error") ? throw new InvalidOperationException($"{method}: {text}") : answer["result"];
    }

    /// <summary>The client is ready once both of its servers respond.</summary>
    private async Task WaitAsync()
    {
        _process.OutputDataReceived += (_, line) => Keep(line.Data);
        _process.ErrorDataReceived += (_, line) => Keep(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        long started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                await CallAsync("eth_chainId");
                await EngineAsync("eth_chainId");
                return;
            }
            catch (HttpRequestException) when (!_process.HasExited && TimeProvider.System.GetElapsedTime(started) < StartTimeout)
            {
                await Task.Delay(50, Token);
            }
            catch (HttpRequestException e)
            {
                throw new InvalidOperationException($"The execution client does not answer:\n{LastOutput()}", e);
            }
        }
    }

    private void Keep(string? line)
    {
        if (line is null) return;
        lock (_output)
        {
            _output.Enqueue(line);
            if (_output.Count > OutputMax) _output.Dequeue();
        }
    }

    private string LastOutput()
    {
        lock (_output) return string.Join('\n', _output);
    }

    private sealed record Settings(int RpcPort, int EnginePort, string JwtSecret);
}
