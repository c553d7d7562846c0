using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>The indexer ponder in a process of its own, with its tables in a directory of the test.</summary>
internal sealed class Ponder : IAsyncDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _log = new();
    private readonly HttpClient _client;

    private Ponder(Process process, Uri url)
    {
        (_process, _client) = (process, new HttpClient { BaseAddress = url });
        _process.OutputDataReceived += Keep;
        _process.ErrorDataReceived += Keep;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The process output so far.</summary>
    public string Log
    {
        get
        {
            lock (_log) return _log.ToString();
        }
    }

    /// <summary>Starts ponder. Skips the calling test if it is unavailable.</summary>
    /// <param name="rpc">Its only RPC endpoint.</param>
    /// <param name="contract">Address whose events it indexes.</param>
    /// <param name="tables">Directory for its tables.</param>
    public static async Task<Ponder> StartAsync(string rpc, string contract, string tables)
    {
        string directory = await JsEnvironment.RequireAsync("ponder");
        int port = FreePort.Find();
        string[] arguments = ["node_modules/ponder/dist/esm/bin/ponder.js", "start", "--schema", "tables", "--port", $"{port}"];
        return new Ponder(
            Process.Start(new ProcessStartInfo("node", arguments)
            {
                WorkingDirectory = directory,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment =
                {
                    ["RPC"] = rpc,
                    ["CONTRACT"] = contract,
                    ["TABLES"] = tables,
                    ["CHAIN_ID"] = $"{Anvil.ChainId}",
                    ["PONDER_TELEMETRY_DISABLED"] = "true",
                },
            })!,
            new Uri($"http://127.0.0.1:{port}"));
    }

    /// <summary>
    /// Returns the hashes of the indexed blocks and event transactions, or null if ponder is not responding yet.
    /// </summary>
    public async Task<JsonNode?> FindRowsAsync()
    {
        Assert.False(_process.HasExited, Log);
        try
        {
            return await _client.GetFromJsonAsync<JsonNode>("/rows", TestContext.Current.CancellationToken);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync(CancellationToken.None);
        _process.Dispose();
    }

    private void Keep(object sender, DataReceivedEventArgs line)
    {
        lock (_log) _log.AppendLine(line.Data);
    }
}
