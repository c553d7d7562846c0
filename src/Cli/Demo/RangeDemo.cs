using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Demo;
using OpSync.Gateway.Json;
using static OpSync.Cli.Demo.DemoPolling;

namespace OpSync.Cli.Demo;

/// <summary>Fetches a range from a malicious peer and an honest one, so that the demo's dashboard shows both.</summary>
internal static class RangeDemo
{
    /// <param name="token">The service's admin token, which adding a peer requires; null if it could not be stored.</param>
    public static async Task RunAsync(DemoFleet fleet, Uri url, string? token, CancellationToken cancellationToken)
    {
        if (token is null) return;
        Terminal.WriteError($"\nFetching blocks 1 to {DemoFleet.OldBlocks} as a range, from a peer that corrupts them ...");
        using GatewayClient client = new(url, token);
        string malicious = await AddPeerAsync(client, fleet, DemoRole.Corrupt, cancellationToken);
        RangePostJson post = new() { Chain = DemoFleet.Chain, First = 1, Last = DemoFleet.OldBlocks };
        string path = $"/v1/ranges/{(await client.PostAsync<RangeReport>("/v1/ranges", post, cancellationToken)).Id}";

        // A ban takes three invalid blocks, and a peer gets no new request after the first. The honest peer therefore joins
        // afterward: its responses could cancel some of the three requests that are in flight.
        PeerReport peer = await WaitAsync<PeerReport>(
            client, $"/v1/peers/{malicious}", static p => p.BannedUntil is not null, cancellationToken);
        Terminal.WriteError($"That peer's state is now: {peer.State}. An honest peer joins ...");
        await AddPeerAsync(client, fleet, DemoRole.Honest, cancellationToken);

        RangeReport range =
            await WaitAsync<RangeReport>(client, path, static r => r.State >= RangeState.Complete, cancellationToken);
        Terminal.WriteError($"The range is {range.StatusLabel}, with {range.Stored} verified blocks.");
    }

    /// <summary>Starts a peer, adds it to the chain, and waits until ranges can use it.</summary>
    /// <returns>The peer's ID.</returns>
    private static async Task<string> AddPeerAsync(
        GatewayClient client, DemoFleet fleet, DemoRole role, CancellationToken cancellationToken)
    {
        PeerPostJson post = new() { Chain = DemoFleet.Chain, Address = await fleet.StartPeerAsync(role, cancellationToken) };
        string id = (await client.PostAsync<PeerReport>("/v1/peers", post, cancellationToken)).PeerId;
        await WaitAsync<ChainDetailJson>(
            client, $"/v1/chains/{DemoFleet.Chain}", c => c.UsablePeers.Contains(id), cancellationToken);
        return id;
    }
}
