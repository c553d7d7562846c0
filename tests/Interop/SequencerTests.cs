using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop;

/// <summary>
/// Services follow a js-libp2p sequencer that also withholds blocks, signs two blocks at one height, and relays forged ones.
/// </summary>
[Full(Part.Interop)]
public sealed class SequencerTests : IDisposable
{
    private const ulong BlockMilliseconds = 1_000;

    private readonly string _directory = Directory.CreateTempSubdirectory("opsync-sequencer-").FullName;
    private readonly ulong _genesis = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - 100;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static string Topic => BlockTopic.Name(SampleChainOptions.DefaultChainId, PayloadVersion.V4);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Two_services_store_the_canonical_chain_despite_bad_gossip()
    {
        ChainSpec spec = Chain().Spec;
        using SampleSequencer sequencer = new(SampleChainOptions.DefaultChainId), untrusted = new(
            SampleChainOptions.DefaultChainId, seed: 2);
        string rollup = Path.Combine(_directory, "rollup.json");
        string blocks = Directory.CreateDirectory(Path.Combine(_directory, "blocks")).FullName;
        await File.WriteAllBytesAsync(rollup, RollupConfig.Write(spec), Token);
        await using JsPeer js = await JsPeer.StartAsync("secp256k1+gossip");
        await js.CallAsync(
            new { op = "serve", protocols = new[] { PayloadByNumber.ProtocolId(spec.ChainId) }, dir = blocks });
        await using JsPeer forger = await JsPeer.StartAsync("secp256k1+gossip");
        foreach (JsPeer peer in (JsPeer[])[js, forger]) await peer.CallAsync(new { op = "subscribe", topic = Topic });

        // The second service's only peer is the first.
        await using Service near = await StartAsync(rollup, "near", sequencer, js.Address, forger.Address);
        foreach (JsPeer peer in (JsPeer[])[js, forger])
            await peer.CallAsync(new { op = "subscriber", topic = Topic, peer = await PeerIdAsync(near) });
        await using Service far = await StartAsync(rollup, "far", sequencer, await AddressAsync(near));
        await far.UntilChainAsync(c => !((string?)c["note"] ?? "").Contains("No peer", StringComparison.Ordinal));

        // From here, each block is published at its timestamp. At one height the sequencer abandons the first branch and
        // continues on the second.
        ulong first = spec.ExpectedNumberAt((ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds())!.Value + 2;
        ulong forkAt = first + 11, last = first + 19;
        ulong[] keptBack = [first + 3, first + 4, forkAt + 3], late = [first + 8, forkAt + 6];
        SampleBlock[] left = [.. Chain(forkAt, splitSeed: 2).Blocks(last)];
        SampleBlock[] taken = [.. Chain(forkAt).Blocks(last + (ulong)TestTime.Max.TotalSeconds)];

        // A rejected message stays rejected for a minute, so the premature messages use separate blocks.
        SampleBlock[] early = [.. Chain(forkAt, splitSeed: 3).Blocks(last + 301)];
        for (ulong number = first; number <= last; number++)
        {
            SampleBlock block = taken[number - 1];
            await ProduceAsync(block, blocks);
            bool isForked = number == forkAt || number == forkAt + 1;
            if (isForked) await SendAsync(js, sequencer.ToMessage(left[number - 1]));
            await SendAsync(forger, untrusted.ToMessage(taken[number]));
            await SendAsync(js, sequencer.ToMessage(early[number + 300]));   // too early, even if this loop is delayed
            await SendAsync(js, sequencer.ToMessage(taken[number - 80]));    // more than a minute old
            // Duplicate or late.
            if (!keptBack.Contains(number - 1)) await SendAsync(js, sequencer.ToMessage(taken[number - 2]));
            if (keptBack.Contains(number) || late.Contains(number)) continue;
            await SendAsync(js, sequencer.ToMessage(block));
            // With two blocks at one height, the next block decides which is canonical.
            if (!isForked) await HaveAsync(block, near, far);
        }

        foreach (Service service in (Service[])[near, far])
        {
            JsonNode chainNow = await service.UntilChainAsync(static c => c["from"] is not null);
            for (ulong number = (ulong)chainNow["from"]!; number <= last; number++)
            {
                JsonNode stored = await service.GetAsync($"/v1/chains/{spec.ChainId}/blocks/{number}?format=json");
                Assert.Equal(taken[number - 1].Facts.Hash.ToString(), (string?)stored["executionPayload"]!["blockHash"]);
            }
        }

        // A forgery is proven only by a block whose timestamp is 5 s after its arrival, and a chain is live only with a recent
        // head. If the loop above was delayed, its blocks were too old for both, so the sequencer and the forger continue.
        JsonNode peers = await near.GetAsync("/v1/peers");
        for (ulong number = last + 1; ScoreOf(forger) >= -20 || !await IsLiveAsync(near) || !await IsLiveAsync(far); number++)
        {
            Assert.True(number < (ulong)taken.Length, $"The forger is not penalized, or a chain is not live. Peers: {peers}");
            await ProduceAsync(taken[number - 1], blocks);
            await SendAsync(forger, untrusted.ToMessage(taken[number]));
            await SendAsync(js, sequencer.ToMessage(taken[number - 1]));
            peers = await near.GetAsync("/v1/peers");
        }

        Assert.True(ScoreOf(js) >= 0, peers.ToJsonString());

        double ScoreOf(JsPeer peer) =>
            (double)Assert.Single(peers["items"]!.AsArray(), p => (string?)p!["peerId"] == peer.PeerId)!["score"]!;
    }

    private SampleChain Chain(ulong? splitAt = null, ulong splitSeed = 1) => new(new SampleChainOptions
    {
        Profile = SampleProfile.Small,
        GenesisTime = _genesis,
        BlockMilliseconds = BlockMilliseconds,
        SplitAt = splitAt,
        SplitSeed = splitSeed,
    });

    private Task<Service> StartAsync(string rollup, string name, SampleSequencer sequencer, params string[] peers) =>
        Service.StartAsync([
            "--rollup", rollup, .. peers.SelectMany(
                static p => (string[])["--peer", p]), "--signer", sequencer.Address.ToString(),
            "--data-dir", Path.Combine(_directory, name), "--set", $"p2p.listen=/ip4/127.0.0.1/tcp/{FreePort.Find()}"]);

    private static Task SendAsync(JsPeer js, byte[] data) =>
        js.CallAsync(new { op = "send", topic = Topic, data = Convert.ToBase64String(data) });

    private static async Task<JsonNode> SelfAsync(Service service)
    {
        using HttpResponseMessage answer = await service.Http.PostAsJsonAsync(
            "/rpc", new { jsonrpc = "2.0", id = 1, method = "opp2p_self" }, Token);
        return (await answer.Content.ReadFromJsonAsync<JsonNode>(Token))!["result"]!;
    }

    private static async Task<string> PeerIdAsync(Service service) => (string)(await SelfAsync(service))["peerID"]!;

    private static async Task<string> AddressAsync(Service service)
    {
        JsonNode self = await SelfAsync(service);
        string address = (string)self["addresses"]![0]!, id = (string)self["peerID"]!;
        return address.Contains("/p2p/", StringComparison.Ordinal) ? address : $"{address}/p2p/{id}";
    }

    /// <summary>Waits until a block's timestamp, as a sequencer does, and adds the block to those served by number.</summary>
    private static async Task ProduceAsync(SampleBlock block, string servedDirectory)
    {
        TimeSpan wait = DateTimeOffset.FromUnixTimeSeconds((long)block.Facts.Timestamp) - TimeProvider.System.GetUtcNow();
        if (wait > TimeSpan.Zero) await Task.Delay(wait, Token);
        await File.WriteAllBytesAsync(Path.Combine(servedDirectory, $"{block.Facts.Number}.bin"), block.ToWire(), Token);
    }

    private static async Task HaveAsync(SampleBlock block, params Service[] services)
    {
        foreach (Service service in services)
        {
            await service.UntilChainAsync(
                c => (string?)c["stored"]?["hash"] == block.Facts.Hash.ToString() && (long?)c["missing"] == 0);
        }
    }

    private static async Task<bool> IsLiveAsync(Service service) =>
        (string?)(await service.UntilChainAsync(static _ => true))["state"] == "live";
}
