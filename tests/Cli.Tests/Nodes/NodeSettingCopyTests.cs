using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cli.Config;
using OpSync.Cli.Nodes;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Json;
using OpSync.Model;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Nodes;

/// <summary>Follows each setting of <see cref="NodeSetup"/> through the places that copy settings one by one.</summary>
public sealed class NodeSettingCopyTests
{
    private static readonly NodeSetup Plain = new() { ChainId = 10, Kind = NodeKind.Engine, Url = "http://a:1/" };

    /// <summary>Members that OpSync sets itself, or that only a file sets.</summary>
    private static readonly string[] NonSettings =
    [
        nameof(NodeSetup.IsConfigured), nameof(NodeSetup.SetupProblem), nameof(NodeSetup.Expected),
        nameof(NodeSetup.HasStartupGrace), nameof(NodeSetup.TakesNoTraffic), nameof(NodeSetup.IsReplicated),
    ];

    public static TheoryData<string> Settings =>
        [.. typeof(NodeSetup).GetProperties().Where(static p => p.CanWrite).Select(static p => p.Name).Except(NonSettings)];

    [Theory]
    [MemberData(nameof(Settings))]
    public async Task Setting_survives_every_copy(string setting)
    {
        PropertyInfo property = typeof(NodeSetup).GetProperty(setting)!;
        NodeSetup setup = Plain with { };
        property.SetValue(setup, SampleOf(property));
        await AssertCopiesAsync(setup);
    }

    [Fact]
    public async Task Observe_mode_survives_every_copy()
    {
        await AssertCopiesAsync(Plain.AsReadOnly());
        await AssertCopiesAsync(Plain.AsReadOnly() with { Rpc = Plain.Url });
        await AssertCopiesAsync(Plain.AsReadOnly() with { Kind = NodeKind.OpNode });
    }

    [Fact]
    public void New_URL_keeps_an_op_node_observed()
    {
        NodePostJson node = NodeEndpoints.ToPost("n", Plain.AsReadOnly() with { Kind = NodeKind.OpNode });
        Assert.Equal(NodeSetup.Observe, new NodeEditJson { OpNode = "http://b:2" }.ApplyTo(node).Driver);
    }

    private static object SampleOf(PropertyInfo setting) => setting.Name switch
    {
        nameof(NodeSetup.ChainId) => 8453UL,
        nameof(NodeSetup.Url) or nameof(NodeSetup.Rpc) => "http://b:2/",
        nameof(NodeSetup.JwtSecret) => Enumerable.Repeat((byte)7, 32).ToArray(),
        nameof(NodeSetup.Head) => "safe",
        _ when setting.PropertyType == typeof(bool) => true,
        _ when setting.PropertyType.IsEnum => Enum.ToObject(setting.PropertyType, 1),
        _ => throw new InvalidOperationException($"Add a value other than the default for {setting.Name}."),
    };

    private static async Task AssertCopiesAsync(NodeSetup setup)
    {
        Assert.NotEqual(PairDecisionFormat.Fingerprint(Plain), PairDecisionFormat.Fingerprint(setup));

        string document = JsonSerializer.Serialize(new NodeDocument().WithSetup(setup));
        AssertSame(setup, JsonSerializer.Deserialize<NodeDocument>(document)!.ToSetup());

        NodePostJson post = NodeEndpoints.ToPost("n", setup);
        Assert.Equal($"{setup.ChainId}", post.Chain);
        AssertSame(setup, NodeEndpoints.ToSetup(post, setup.ChainId));

        JsonObject json = JsonSerializer.SerializeToNode(post, GatewayJson.Default.NodePostJson)!.AsObject();
        json.Remove("name");
        NodeEditJson edit = json.Deserialize(GatewayJson.Default.NodeEditJson)!;
        Assert.Equal(post, edit.ApplyTo(new NodePostJson { Name = "n", Chain = "" }));

        AssertSame(setup with { IsConfigured = true }, await MoveToFileAsync(setup, post));
    }

    /// <summary>Acts as <c>nodes add --save</c>, for which the operator repeats only the URLs and the secret.</summary>
    private static async Task<NodeSetup> MoveToFileAsync(NodeSetup setup, NodePostJson post)
    {
        using TempDirectory temp = new();
        CancellationToken token = TestContext.Current.CancellationToken;
        string file = temp["opsync.json"];
        await File.WriteAllTextAsync(file, """{"chains":[{"network":"op-mainnet"},{"network":"base-mainnet"}]}""", token);
        await File.WriteAllTextAsync(temp["jwt.hex"], post.JwtSecret, token);
        NodeEditJson repeated = new()
        {
            Chain = post.Chain,
            Engine = post.Engine,
            OpNode = post.OpNode,
            Rpc = post.Rpc,
            JwtSecret = post.JwtSecret is null ? null : "jwt.hex",
        };
        NodeReport report = new() { Name = "n", ChainId = 0, Address = "", KeptAt = setup.Head, SyncMode = setup.SyncMode };
        NodeEditJson edit = ConfigFileNodeEditor.IncludeStored(repeated, report, NodeEndpoints.ToSettings(setup));
        await ConfigFileNodeEditor.PatchAsync(file, "n", edit.ToPatch(), token);
        return ExistingConfig.ParseConfig(file)!.Nodes["n"];
    }

    private static void AssertSame(NodeSetup expected, NodeSetup actual)
    {
        Assert.Equal(expected.JwtSecret, actual.JwtSecret);
        Assert.Equal(expected, actual with { JwtSecret = expected.JwtSecret });
    }
}
