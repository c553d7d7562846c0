using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop;

/// <summary>A node written in JavaScript in a process of its own, driven by one JSON command per line.</summary>
internal sealed class JsPeer : IAsyncDisposable
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMinutes(3);

    private readonly Process _process;
    private readonly Task<string> _errors;

    private JsPeer(Process process)
    {
        _process = process;
        _errors = process.StandardError.ReadToEndAsync();
    }

    /// <summary>Listen address: the multiaddr with peer ID for libp2p, the ENR for discv5, or the port for RLPx.</summary>
    public string Address { get; private set; } = "";

    /// <summary>Identity: the base58 peer ID for libp2p, the hex node ID for discv5, or the hex public key for RLPx.</summary>
    public string PeerId { get; private set; } = "";

    /// <param name="argument">Argument for the script. For js-libp2p, the key type: secp256k1 or ed25519.</param>
    /// <param name="folder">Folder with the node's <c>peer.mjs</c>, js-libp2p by default.</param>
    /// <param name="script">Script name, if different.</param>
    public static async Task<JsPeer> StartAsync(string argument, string folder = "js", string script = "peer.mjs")
    {
        string directory = await JsEnvironment.RequireAsync(folder);
        JsPeer peer = new(Process.Start(new ProcessStartInfo("node", [script, argument])
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!);
        JsonNode hello = await peer.ReadAsync();
        peer.Address = (string)hello["address"]!;
        peer.PeerId = (string)hello["peer"]!;
        return peer;
    }

    /// <summary>Sends a command. If it fails, the test fails with the peer's error message.</summary>
    public async Task<JsonNode> CallAsync(object command)
    {
        await _process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(command));
        await _process.StandardInput.FlushAsync();
        JsonNode answer = await ReadAsync();
        Assert.True((bool)answer["ok"]!, (string?)answer["error"]);
        return answer;
    }

    public async ValueTask DisposeAsync()
    {
        _process.StandardInput.Close();
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(5));
        await _process.WaitForExitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }

    private async Task<JsonNode> ReadAsync()
    {
        string? line = await _process.StandardOutput.ReadLineAsync().WaitAsync(AnswerTimeout);
        return line is null ? throw new InvalidOperationException("The js peer ended: " + await _errors) : JsonNode.Parse(line)!;
    }
}
