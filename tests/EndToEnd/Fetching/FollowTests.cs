using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>Services that follow a sequencer in another process.</summary>
[InProcess]
public sealed class FollowTests : IDisposable
{
    /// <summary>A service searches for a missing block for longer than this before it responds with "not found".</summary>
    private static readonly TimeSpan SearchTimeMin = TimeSpan.FromSeconds(7);

    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Long]
    public async Task Restarted_service_backfills_the_gap_and_is_live_again()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "500");
        string data = Path.Combine(_directory.Path, "service");
        JsonNode before;
        await using (Service service = await sequencer.FollowAsync(data))
        {
            before = await service.UntilChainAsync(static c => (string?)c["state"] == "live");
            Assert.Equal(0, await service.StopAsync());
        }

        ulong last = (ulong)before["stored"]!["number"]!;
        await using Service again = await sequencer.FollowAsync(data);
        JsonNode after = await again.UntilChainAsync(c => (string?)c["state"] == "live" && (long)c["missing"]! == 0
            && (ulong)c["stored"]!["number"]! > last + 4
            // A block below the first one received by gossip may also be stored.
            && (ulong)c["stored"]!["number"]! - (ulong)c["from"]! + 1 <= (ulong)c["blocks"]!);
        Assert.Equal((ulong)before["from"]!, (ulong)after["from"]!);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Service_started_while_the_sequencer_is_stalled_gets_its_latest_block()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "600000");
        await using Service service = await sequencer.FollowAsync(Path.Combine(_directory.Path, "service"));
        JsonNode chain = await service.UntilChainAsync(static c => c["stored"] is not null);
        Assert.Equal((30, 0), ((int)chain["stored"]!["number"]!, (int)chain["missing"]!));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Missing_block_is_fetched_for_a_requesting_peer_and_not_stored()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30");
        int port = FreePort.Find();
        await using Service service = await sequencer.FollowAsync(
            Path.Combine(_directory.Path, "service"), "--set", $"p2p.listen=/ip4/127.0.0.1/tcp/{port}");
        await service.UntilChainAsync(static c => (string?)c["state"] == "live");

        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        await using Swarm asker = new(
            new SwarmOptions { AgentVersion = "optimism" }, identity, NullLogger.Instance, PatientTime.Instance);
        Assert.True(Multiaddr.TryParse($"/ip4/127.0.0.1/tcp/{port}", out Multiaddr? address));
        DialResult dialled = await asker.DialAsync(null, [address], Token);
        Assert.True(dialled.IsConnected, dialled.Detail);

        // Concurrent requests for one old block. The service has no old blocks, and its peer has all of them.
        RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _);
        PayloadResponseReader reader = new(chain!);
        long started = TimeProvider.System.GetTimestamp();
        byte[][] answers = await TestTime.UntilAsync(
            () => Task.WhenAll(Enumerable.Range(0, 3).Select(_ => AskAsync(asker, dialled.Connection!.Peer, 5))),
            responses => Rounds.AreMany || !responses.Any(HasSearchTimedOut), static _ => "Block 5 was never found.");
        Assert.All(answers, a => Assert.Equal(PayloadFault.None, reader.Read(a, 5, out _)));
        using HttpResponseMessage stored = await service.Http.GetAsync(
            $"/v1/chains/{SampleChainOptions.DefaultChainId}/blocks/5?format=json", Token);
        Assert.Equal(HttpStatusCode.NotFound, stored.StatusCode);

        // No peer can have a future block.
        Assert.Equal((byte)ResultCode.InvalidRequest, Assert.Single(await AskAsync(asker, dialled.Connection!.Peer, 50_000)));

        // On a busy machine, the search can time out. A refusal before the first search can time out fails the test.
        bool HasSearchTimedOut(byte[] response) =>
            response is [(byte)ResultCode.NotFound] && TimeProvider.System.GetElapsedTime(started) >= SearchTimeMin;
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Sync_without_anchor_or_last_height_ends_at_the_latest_signed_block()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "500");
        Opsync.Result result = (await Opsync.RunAsync(
            "sync", "--rollup", sequencer.Rollup, "--peer", sequencer.Address, "--signer", sequencer.Signer, "--first", "3",
            "--data-dir", Path.Combine(_directory.Path, "alone"), "--json")).ExpectExit(0);
        Assert.Equal(("complete", 3), ((string?)result.Json["result"], (int)result.Json["first"]!));
        Assert.True((int)result.Json["last"]! > 30, result.Output);
        Assert.Equal((int)result.Json["last"]! - 2, (int)result.Json["stored"]!);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Demo_tour_ignores_a_config_file_in_the_working_directory_and_OPSYNC_variables()
    {
        string theirs = Path.Combine(_directory.Path, "opsync.json");
        await File.WriteAllTextAsync(theirs, "{ \"dataDir\": \"theirs\", \"wrong\": 1 }", Token);
        string[] launcher = ["env", "-C", _directory.Path, "OPSYNC_GATEWAY=http://127.0.0.1:9", "OPSYNC_LOG_LEVEL=wrong"];

        // The tour starts several processes in sequence, which can take longer than a single wait on a busy machine.
        Opsync.Result result = (await Opsync.RunBehindAsync(launcher, ["demo", "--tour"], TestTime.Hang)).ExpectExit(0);
        Assert.False(Path.Exists(Path.Combine(_directory.Path, "theirs")));
        Assert.Contains("The chain is complete", result.Output, StringComparison.Ordinal);
        Assert.Contains("is 2500000000000000 wei", result.Output, StringComparison.Ordinal);
    }

    private static async Task<byte[]> AskAsync(Swarm asker, PeerId peer, ulong number)
    {
        byte[] request = new byte[PayloadByNumber.RequestSize];
        PayloadByNumber.WriteRequest(number, request);
        ExchangeLimits limits = new() { ReadTimeout = TestTime.Max, ResponseSizeMax = PayloadByNumber.SizeMax };
        ExchangeResult result = await Exchange.RequestAsync(
            asker, peer, [PayloadByNumber.ProtocolId(SampleChainOptions.DefaultChainId)], request, limits, Token);
        using PooledResponse? response = result.Response;
        Assert.True(response is not null, result.Outcome.ToString());
        return response.Memory.ToArray();
    }
}
