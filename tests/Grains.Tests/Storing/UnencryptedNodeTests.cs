using System.Text;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>A node whose secrets an earlier release stored without a key.</summary>
public sealed class UnencryptedNodeTests
{
    private static readonly StateKey Key = new("node", "a", "node");
    private static readonly byte[] Secret = [.. Enumerable.Repeat((byte)3, 32)];

    private readonly NodeSetup _plain = new()
    {
        ChainId = TestChain.Id,
        Kind = NodeKind.Engine,
        Url = $"http://127.0.0.1:{FreePort.Find()}/",
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>A paused node has no other reason to write.</summary>
    [Fact]
    public async Task Unencrypted_node_is_encrypted_without_an_edit()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await StoreUnencryptedAsync(world);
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

    private async Task StoreUnencryptedAsync(SiloWorld world)
    {
        string json = $$"""
            {"ChainId":{{TestChain.Id}},"Url":"{{_plain.Url}}","JwtSecret":"{{Convert.ToBase64String(Secret)}}",
             "IsPaused":true,"Epoch":1}
            """;
        byte[] payload = StateSerializer.Encode(new StateBlob { Version = 1, Json = Encoding.UTF8.GetBytes(json) });
        Assert.True((await world.State!.WriteAsync(Key, null, payload, Token)).Done);
    }
}
