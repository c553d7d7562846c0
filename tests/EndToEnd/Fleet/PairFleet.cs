using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;
using static OpSync.EndToEnd.Fleet.PairRequests;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Two processes of an HA pair that drive the clients "a" and "b", and a third client that a command adds.</summary>
public sealed class PairFleet : Fixture
{
    private readonly string[] _listen = [$"127.0.0.1:{FreePort.Find()}", $"127.0.0.1:{FreePort.Find()}"];
    private Sequencer _sequencer = null!;
    private RpcEndpoint _webhook = null!;

    internal TempDirectory Temp { get; } = new();

    internal Service[] Services { get; } = new Service[2];

    internal Dictionary<string, ScriptedEngine> Clients { get; } = [];

    /// <summary>The incidents that the webhook has received from both instances.</summary>
    internal ConcurrentQueue<JsonNode> Alerts { get; } = [];

    internal static bool IsDriven(JsonNode node) => (string?)node["state"] is "atTip" or "standby";

    /// <summary>While the link is down, each instance rejects the other's token.</summary>
    internal void SetLink(bool isUp) => File.WriteAllText(Temp["pair-token"], isUp ? AdminToken : "wrong");

    internal string[] Remote(int instance) => ["--gateway", Services[instance].Address, "--token-file", Temp["token"]];

    internal Task<Opsync.Result> RunNodesAsync(int instance, params string[] arguments) =>
        Opsync.RunAsync(["nodes", .. arguments, .. Remote(instance)]);

    /// <summary>Repeats the pause until the other instance has confirmed it.</summary>
    internal Task PauseAsync(int instance, params string[] arguments) =>
        TestTime.UntilAsync(() => RunNodesAsync(instance, ["pause", .. arguments]), static result => result.ExitCode == 0);

    internal Task UntilHeadAsync(string client, ulong head) => TestTime.UntilAsync(
        () => Task.FromResult(Clients[client].Head), current => current >= head, static current => $"The head is {current}.");

    /// <summary>Waits until the instances are linked, and the configured clients are driven.</summary>
    internal async Task UntilReadyAsync()
    {
        await UntilNodeAsync(Services, "a", IsDriven);
        await UntilNodeAsync(Services, "b", IsDriven);
        await UntilVerdictAsync(Services, static verdict => verdict["pair"] is { } pair && pair["problem"] is null);
    }

    /// <summary>Starts the instance, or replaces its process once that has ended.</summary>
    internal async Task StartInstanceAsync(int instance)
    {
        if (Services[instance] is { } previous) await previous.DisposeAsync();

        string[] settings =
        [
            "chains[0].follow.depth=all",
            "nodes[0].name=a", $"nodes[0].engine={Clients["a"].Url}", $"nodes[0].jwtSecret={Temp["jwt.hex"]}",
            "nodes[1].name=b", $"nodes[1].engine={Clients["b"].Url}", $"nodes[1].jwtSecret={Temp["jwt.hex"]}",
            $"pair.url=http://{_listen[1 - instance]}", $"pair.token={Temp["pair-token"]}",
            "http.tokens[0].name=t", "http.tokens[0].scopes=read,admin", $"http.tokens[0].hash={AdminTokenHash}",
            $"alerts.webhook={_webhook.Url}",
        ];
        string[] overrides = [.. settings.SelectMany(static setting => (string[])["--set", setting])];
        Services[instance] = await _sequencer.FollowAsync(
            Temp[$"data-{instance}"], ["--http-listen", _listen[instance], "--log-level", "information", .. overrides]);
    }

    protected override async ValueTask StartAsync()
    {
        _sequencer = await Sequencer.StartAsync(Temp.Path, "--blocks", "30", "--block-ms", "1000");
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(_sequencer.Rollup), out ChainSpec? chain, out _));
        foreach (string name in (string[])["a", "b", "c"]) Clients[name] = new ScriptedEngine(chain);
        _webhook = new(chain.ChainId, static _ => null) { Refusal = static _ => (200, "ok", null), OnRequest = RecordAlert };

        await File.WriteAllTextAsync(Temp["jwt.hex"], Convert.ToHexStringLower(Clients["a"].JwtSecret));
        await File.WriteAllTextAsync(Temp["token"], AdminToken);
        SetLink(isUp: true);
        await StartInstanceAsync(0);
        await StartInstanceAsync(1);
    }

    protected override async ValueTask StopAsync()
    {
        IAsyncDisposable?[] parts = [.. Services, _webhook, .. Clients.Values, _sequencer];
        foreach (IAsyncDisposable part in parts.OfType<IAsyncDisposable>()) await part.DisposeAsync();
        Temp.Dispose();
    }

    private void RecordAlert(JsonElement body) => Alerts.Enqueue(JsonNode.Parse(body.GetRawText())!["incident"]!);
}
