using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>Processes that find each other by discovery and exchange blocks over the execution clients' protocol.</summary>
[Long]
public sealed class NetworkTests(SharedChains chains) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    [InProcess]
    public async Task Service_syncs_a_range_over_devp2p_from_a_peer_specified_by_enode_URL()
    {
        ServedChain chain = await chains.SmallAsync();
        await using Service service = await Service.StartAsync(
            [.. chain.Names, "--data-dir", _temp["data"], "--peer", chain.Server.Enode!]);
        JsonObject done = (await Opsync.RunAsync(
            "sync", "--gateway", service.Address, "--first", $"{chain.First}", "--last", $"{chain.Last}", "--anchor",
            chain.Anchor,
            "--timeout", "60", "--json")).ExpectExit(0).Json;
        Assert.Equal(("complete", chain.Last - chain.First + 1), ((string)done["state"]!, (ulong)done["stored"]!));
        JsonObject peers = (await Opsync.RunAsync("peers", "list", "--gateway", service.Address, "--json")).ExpectExit(0).Json;
        Assert.StartsWith("eth:", (string)peers["items"]![0]!["peerId"]!, StringComparison.Ordinal);
    }

    /// <summary>Uses the URL format that geth reports when discovery is disabled.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Standalone_sync_fetches_a_range_over_devp2p_from_an_enode_URL_with_discport_0()
    {
        ServedChain chain = await chains.SmallAsync();
        JsonObject done = (await Opsync.RunAsync(
            ["sync", .. chain.Names, "--data-dir", _temp["alone"], "--peer", chain.Server.Enode! + "?discport=0",
                "--first", $"{chain.First}", "--last", $"{chain.Last}", "--anchor", chain.Anchor, "--timeout", "60", "--json"]))
            .ExpectExit(0).Json;
        Assert.Equal("complete", (string)done["result"]!);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Service_discovers_another_by_its_ENR_and_reconnects_after_a_restart()
    {
        ServedChain chain = await chains.SmallAsync();
        string[] common =
            [.. chain.Names, "--p2p-listen", "/ip4/127.0.0.1/tcp/0", "--http-listen", "127.0.0.1:0", "--p2p-discovery", "true"];

        // The first service starts without peers, because its bootnode on port 1 is unreachable.
        string unreachable = chain.Server.Enode![..chain.Server.Enode!.IndexOf('@')] + "@127.0.0.1:1";
        using Process known = Opsync.Start(["up", .. common, "--data-dir", _temp["known"], "--p2p-bootnodes", unreachable]);
        try
        {
            string[] said = await ReadUntilAsync(known, "enode:");
            string record = Assert.Single(said, static l => l.StartsWith("enr:", StringComparison.Ordinal));
            string id = said[1][(said[1].LastIndexOf('/') + 1)..];
            await FindAsync([.. common, "--data-dir", _temp["new"], "--p2p-bootnodes", record], id, record);

            // No reachable bootnode this time, so the peer must come from persisted state.
            await FindAsync([.. common, "--data-dir", _temp["new"], "--p2p-bootnodes", unreachable], id);
        }
        finally
        {
            known.Kill(entireProcessTree: true);
            await known.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static async Task FindAsync(string[] arguments, string id, string? record = null)
    {
        using Process service = Opsync.Start(["up", .. arguments]);
        try
        {
            string gateway = (await ReadUntilAsync(service, "enode:"))[0];
            using HttpClient http = new() { BaseAddress = new Uri(gateway) };
            using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(100));
            using CancellationTokenSource timeout = new(TestTime.Max);
            while (true)
            {
                JsonArray peers = JsonNode.Parse(
                    await http.GetStringAsync(new Uri("/v1/peers", UriKind.Relative), Token))!["items"]!.AsArray();
                if (peers.Any(p => (string)p!["peerId"]! == id && (bool)p["connected"]!)) break;
                await timer.WaitForNextTickAsync(timeout.Token);
            }

            while (record is not null && !(await ReadDiscoveryTableAsync(http)).Contains(record, StringComparison.Ordinal))
                await timer.WaitForNextTickAsync(timeout.Token);

            await Opsync.SignalAsync(service, PosixSignal.SIGTERM);
            await service.WaitForExitAsync(timeout.Token);
            Assert.Equal(0, service.ExitCode);
        }
        finally
        {
            if (!service.HasExited) service.Kill(entireProcessTree: true);
            await service.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static async Task<string> ReadDiscoveryTableAsync(HttpClient http)
    {
        using StringContent call = new("""{"jsonrpc":"2.0","id":1,"method":"opp2p_discoveryTable"}""", null, "application/json");
        using HttpResponseMessage response = await http.PostAsync(new Uri("/rpc", UriKind.Relative), call, Token);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Token);
    }

    private static async Task<string[]> ReadUntilAsync(Process process, string start)
    {
        List<string> lines = [];
        while (lines.Count == 0 || !lines[^1].StartsWith(start, StringComparison.Ordinal))
        {
            lines.Add(await process.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token)
                ?? throw new InvalidOperationException(await process.StandardError.ReadToEndAsync(Token)));
        }

        return [.. lines];
    }
}
