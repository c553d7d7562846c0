using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.Libp2p.Identity;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>The service starts and runs even if the persisted state of a configured peer or node is unreadable.</summary>
[Long]
public sealed class DamagedPeerTests(SharedChains chains)
{
    [Fact]
    public async Task Corrupt_peer_state_does_not_prevent_startup()
    {
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        using PeerIdentity damagedPeer = PeerIdentity.Create(KeyType.Ed25519), otherPeer = PeerIdentity.Create(KeyType.Ed25519);
        string[] ids = [$"{damagedPeer.Id}", $"{otherPeer.Id}"];
        string[] peers = [.. ids.SelectMany(static id => new[] { "--peer", $"/ip4/127.0.0.1/tcp/1/p2p/{id}" })];
        await using (StateDirectory state = StateDirectory.Open(temp["data"]))
        {
            byte[] damaged = [1, 0, 0, 0, .. "{\"score\":"u8];
            Assert.True((await state.State.WriteAsync(
                new StateKey("peer", ids[0], "peer"), null, damaged, TestContext.Current.CancellationToken)).Done);
            Assert.True((await state.State.WriteAsync(
                new StateKey("node", "spoilt", "node"), null, damaged, TestContext.Current.CancellationToken)).Done);
        }

        await File.WriteAllTextAsync(temp["jwt.hex"], new string('a', 64), TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(temp["opsync.json"], $$"""
            { "nodes": [{ "name": "spoilt", "engine": "http://127.0.0.1:{{FreePort.Find()}}", "jwtSecret": "jwt.hex" }] }
            """, TestContext.Current.CancellationToken);

        await using Service service = await Service.StartAsync(
            [.. chain.Names, "--config", temp["opsync.json"], "--data-dir", temp["data"], .. peers]);

        JsonNode known = await service.GetAsync("/v1/peers");
        Assert.Equal([ids[1]], known["items"]!.AsArray().Select(static p => (string)p!["peerId"]!));
        Assert.Equal(0, await service.StopAsync());
        Assert.Contains(ids[0], await service.Errors, StringComparison.Ordinal);
        Assert.Contains("Skipped the configured node spoilt", await service.Errors, StringComparison.Ordinal);
    }
}
