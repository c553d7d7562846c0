using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cli.Config;
using OpSync.Cli.Nodes;
using OpSync.Gateway.Json;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Nodes;

/// <summary>An edit has the same effect on a stored node and on an entry of the configuration file.</summary>
public sealed class NodeEditTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Random_edits_change_only_the_settings_that_they_specify(int seed)
    {
        Random random = new(seed);
        using TempDirectory temp = new();
        string file = temp["opsync.json"];
        await File.WriteAllTextAsync(file, """
            { "chains": [ { "network": "op-mainnet" } ], "nodes": [ { "name": "n", "chain": "10", "engine": "http://a:1" } ] }
            """, TestContext.Current.CancellationToken);
        NodePostJson node = new() { Name = "n", Chain = "10", Engine = "http://a:1" };
        for (int step = 0; step < 40; step++)
        {
            NodeEditJson edit = RandomEdit(random, isEngine: node.Engine is not null);
            NodePostJson expected = Predict(node, edit);

            node = edit.ApplyTo(node);
            await ConfigFileNodeEditor.PatchAsync(file, "n", edit.ToPatch(), TestContext.Current.CancellationToken);

            JsonObject entry = ExistingConfig.NodeOf(file, "n")!;
            Assert.Equal(expected, node);
            Assert.Equal(expected, entry.Deserialize(GatewayJson.Default.NodePostJson));
        }
    }

    private static NodeEditJson RandomEdit(Random random, bool isEngine)
    {
        if (random.Next(8) == 0) return new NodeEditJson { OpNode = "http://c:3" };
        return new NodeEditJson
        {
            Chain = Pick("10", "op-mainnet"),
            Engine = isEngine ? Pick("http://a:1", "ws://b:2") : "http://a:1",
            JwtSecret = Pick("one.hex", "two.hex"),
            Rpc = Pick("http://a:4", ""),
            Head = Pick("safe", "1h", "latest", "newest"),
            Driver = Pick("opsync", "op-supernode", "any"),
            SyncMode = Pick("consensus-layer", "execution-layer"),
            SkipSyncStartCheck = Pick<bool?>(true, false),
        };

        T? Pick<T>(params T[] values) => random.Next(3) == 0 ? values[random.Next(values.Length)] : default;
    }

    private static NodePostJson Predict(NodePostJson node, NodeEditJson edit)
    {
        if (edit.OpNode is not null)
            return node with { OpNode = edit.OpNode, Engine = null, JwtSecret = null, Rpc = null, Head = null, Driver = null };
        return new NodePostJson
        {
            Name = node.Name,
            Chain = edit.Chain ?? node.Chain,
            Engine = edit.Engine ?? node.Engine,
            JwtSecret = edit.JwtSecret ?? node.JwtSecret,
            Rpc = edit.Rpc is "" ? null : edit.Rpc ?? node.Rpc,
            Head = edit.Head is "latest" or "newest" ? null : edit.Head ?? node.Head,
            Driver = edit.Driver is "any" ? null : edit.Driver ?? node.Driver,
            SyncMode = edit.SyncMode ?? node.SyncMode,
            SkipSyncStartCheck = edit.SkipSyncStartCheck ?? node.SkipSyncStartCheck,
        };
    }
}
