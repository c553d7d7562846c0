using System.Text;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>The secrets of nodes on a silo that has no encryption key, and after it gets one.</summary>
public sealed class KeylessSiloTests
{
    private static readonly WorldOptions Keyless = new() { SecretKey = null };
    private static readonly StateKey Key = new("node", "a", "node");
    private static readonly byte[] Secret = [.. Enumerable.Repeat((byte)3, 32)];

    private readonly NodeSetup _plain = new()
    {
        ChainId = TestChain.Id,
        Kind = NodeKind.Engine,
        Url = $"http://127.0.0.1:{FreePort.Find()}/",
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(NodeOrigin.Command)]
    [InlineData(NodeOrigin.File)]
    [InlineData(NodeOrigin.Dns)]
    [InlineData(NodeOrigin.Pair)]
    public async Task Addition_or_edit_with_a_secret_is_refused_and_changes_nothing(NodeOrigin origin)
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Keyless);
        NodeCatalog catalog = new(world.Grains);
        NodeSetup[] withSecrets =
        [
            _plain with { JwtSecret = Secret },
            _plain with { Url = _plain.Url.Replace("//", "//user:password@", StringComparison.Ordinal) },
            _plain with { Url = $"{_plain.Url}key" },
            _plain with { Rpc = $"{_plain.Url}?key=1" },
        ];

        await AssertRefusedAsync();
        Assert.False(await catalog.IsRegisteredAsync("a"));
        Assert.Null(await world.State!.ReadAsync(Key, Token));

        Assert.Equal(NodeChangeOutcome.Done, (await catalog.PutAsync("a", origin, _plain)).Outcome);
        await AssertRefusedAsync();
        Assert.True(await catalog.IsRegisteredAsync("a"));
        Assert.Empty((await world.Grains.GetNode("a").GetOverrides())!.Setup.GetSecrets());

        async Task AssertRefusedAsync()
        {
            foreach (NodeSetup setup in withSecrets)
                Assert.Equal(NodeChangeOutcome.NoSecretKey, (await catalog.PutAsync("a", origin, setup)).Outcome);
        }
    }

    [Fact]
    public async Task Unencrypted_node_of_an_earlier_release_can_be_paused_and_edited_but_gets_no_new_secret()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Keyless);
        await StoreUnencryptedAsync(world, isPaused: false);
        INodeGrain node = world.Grains.GetNode("a");

        await node.Pause(true);
        await node.Configure(_plain with { JwtSecret = Secret, IsSoleDriver = true });
        await Assert.ThrowsAsync<NoSecretKeyException>(() => node.Configure(_plain with { JwtSecret = new byte[32] }));

        await world.Silos.DeactivateAsync(node);
        NodeOverrides stored = (await node.GetOverrides())!;
        Assert.True(stored is { IsPaused: true, Setup.IsSoleDriver: true });
        Assert.Equal(Secret, stored.Setup.JwtSecret);
    }

    /// <summary>A paused node has no other reason to write.</summary>
    [Fact]
    public async Task Unencrypted_node_is_encrypted_without_an_edit_once_there_is_a_key()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await StoreUnencryptedAsync(world, isPaused: true);
        INodeGrain node = world.Grains.GetNode("a");

        await node.Poke();

        await TestTime.UntilAsync(
            async () => Encoding.UTF8.GetString((await world.State!.ReadAsync(Key, Token))!.Payload),
            static text => !text.Contains(Convert.ToBase64String(Secret), StringComparison.Ordinal));
        await world.Silos.DeactivateAsync(node);
        NodeOverrides stored = (await node.GetOverrides())!;
        Assert.True(stored.IsPaused);
        Assert.Equal(Secret, stored.Setup.JwtSecret);
    }

    private async Task StoreUnencryptedAsync(SiloWorld world, bool isPaused)
    {
        string json = $$"""
            {"ChainId":{{TestChain.Id}},"Url":"{{_plain.Url}}","JwtSecret":"{{Convert.ToBase64String(Secret)}}",
             "IsPaused":{{(isPaused ? "true" : "false")}},"Epoch":1}
            """;
        byte[] payload = StateSerializer.Encode(new StateBlob { Version = 1, Json = Encoding.UTF8.GetBytes(json) });
        Assert.True((await world.State!.WriteAsync(Key, null, payload, Token)).Done);
    }
}
