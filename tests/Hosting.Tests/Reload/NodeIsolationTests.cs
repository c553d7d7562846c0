using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Nodes;
using OpSync.Model;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

/// <summary>An error in a node's entry disables only that node, at a start and at a reload.</summary>
public sealed class NodeIsolationTests : IDisposable
{
    private const string Invalid = """, "driver": "" """;

    private readonly TempDirectory _temp = new();
    private readonly TcpListener _clients = new(IPAddress.Loopback, 0);   // accepts connections and never responds

    public NodeIsolationTests() => _clients.Start();

    private string Config => _temp["opsync.json"];

    public void Dispose()
    {
        _clients.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Invalid_entry_is_only_observed_and_keeps_its_pause_until_it_is_fixed_or_deleted()
    {
        Write(Node("a"), Node("b"), Node("c"), Group());
        await using (RunningService first = await RunningService.StartAsync(Config))
        {
            await UntilNodesAsync(first, "a, b, c, pods-127.0.0.1");
            await GrainsOf(first).GetNode("a").Pause(true);
            await new NodeCatalog(GrainsOf(first)).PutAsync(
                "d", NodeOrigin.Command, new NodeSetup { ChainId = 901, Kind = NodeKind.OpNode, Url = UrlOf("d") });

            Write(Node("a", Invalid), Node("b"), Node("c"), Node("d", Invalid), Node("e"), Group(Invalid));
            await first.ReloadAsync();

            await UntilNodesAsync(first, "a observed paused, b, c, d observed, e, pods-127.0.0.1 observed");
        }

        Write(Node("a", Invalid), Node("b", """, "drivr": "observe" """), Node("c"), Group(Invalid));
        await using RunningService second = await RunningService.StartAsync(Config);
        await UntilNodesAsync(second, "a observed paused, b observed, c, d, pods-127.0.0.1 observed");
        await TestTime.UntilAsync(
            async () => $"{(await second.GetAsync("/v1/status", null))["verdict"]}",
            static text => text.Contains("nodeNotLoaded", StringComparison.Ordinal));

        Write(Node("a"), Node("c"), Group());
        await second.ReloadAsync();

        await UntilNodesAsync(second, "a paused, c, d, pods-127.0.0.1");
    }

    [Fact]
    public async Task Pause_of_an_invalid_entry_follows_its_client_to_a_valid_one()
    {
        Write(Node("a"), Node("b"));
        await using RunningService service = await RunningService.StartAsync(Config);
        await GrainsOf(service).GetNode("b").Pause(true);

        Write(Node("a", client: "b"), Node("b", Invalid, client: "a"));
        await service.ReloadAsync();

        await UntilNodesAsync(service, "a paused");
    }

    private static IGrainFactory GrainsOf(RunningService service) => service.Services.GetRequiredService<IGrainFactory>();

    private static Task<string> UntilNodesAsync(RunningService service, string expected) =>
        TestTime.UntilAsync(() => DescribeAsync(GrainsOf(service)), actual => actual == expected, static actual => actual);

    private static async Task<string> DescribeAsync(IGrainFactory grains)
    {
        List<string> nodes = [];
        foreach (string name in (await grains.GetNodeRegistry().List()).Order(StringComparer.Ordinal))
        {
            NodeOverrides? node = await grains.GetNode(name).GetOverrides();
            string mode = node is { Setup.IsReadOnly: true } ? " observed" : "";
            nodes.Add(name + mode + (node is { IsPaused: true } ? " paused" : ""));
        }

        return string.Join(", ", nodes);
    }

    private string UrlOf(string client) => $"http://{_clients.LocalEndpoint}/{client}";

    private string Node(string name, string more = "", string? client = null) =>
        $$"""{ "name": "{{name}}", "opNode": "{{UrlOf(client ?? name)}}"{{more}} }""";

    private string Group(string more = "") => Node("pods", $""", "eachAddress": true{more}""");

    private void Write(params string[] nodes)
    {
        // The service also polls the file, so each version has to appear atomically.
        File.WriteAllText(_temp["next"], $$"""
            { "dataDir": "data", "p2p": { "listen": "none" }, "http": { "listen": "127.0.0.1:0" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ], "nodes": [ {{string.Join(", ", nodes)}} ] }
            """);
        File.Move(_temp["next"], Config, overwrite: true);
    }
}
