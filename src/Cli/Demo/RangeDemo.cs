using System.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Demo;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Demo;

/// <summary>Fetches a range from a malicious peer and an honest one, so that the demo's dashboard shows both.</summary>
internal static class RangeDemo
{
    private const string Chain = "demo";

    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <param name="token">The service's admin token, which adding a peer requires; null if it could not be stored.</param>
    public static async Task RunAsync(DemoFleet fleet, Uri url, string? token, CancellationToken cancellationToken)
    {
        if (token is null) return;
        Terminal.WriteError($"\nFetching blocks 1 to {DemoFleet.OldBlocks} as a range, while a lying peer joins ...");
        using GatewayClient client = new(url, token);
        PeerPostJson peerPost = new() { Chain = Chain, Address = await fleet.StartLyingPeerAsync(cancellationToken) };
        RangePostJson rangePost = new() { Chain = Chain, First = 1, Last = DemoFleet.OldBlocks };
        string path = $"/v1/ranges/{(await client.PostAsync<RangeReport>("/v1/ranges", rangePost, cancellationToken)).Id}";

        // A ban takes three wrong blocks. The range requests no more after the first, and can only recognize the others that
        // are in flight if it has their headers, so the peer joins once the range is under way.
        await WaitAsync<RangeReport>(client, path, static r => r.Stored > 0, cancellationToken);
        await TrySendAsync(client, $"{path}/pause", cancellationToken);
        string liar = (await client.PostAsync<PeerReport>("/v1/peers", peerPost, cancellationToken)).PeerId;
        await WaitAsync<ChainDetailJson>(client, $"/v1/chains/{Chain}", c => c.UsablePeers.Contains(liar), cancellationToken);
        await TrySendAsync(client, $"{path}/resume", cancellationToken);

        RangeReport range =
            await WaitAsync<RangeReport>(client, path, static r => r.State >= RangeState.Complete, cancellationToken);
        PeerReport peer = await WaitAsync<PeerReport>(
            client, $"/v1/peers/{liar}", static p => p.BannedUntil is not null, cancellationToken);
        Terminal.WriteError(
            $"The range is {range.StatusLabel}, with {range.Stored} verified blocks. The lying peer's state is: {peer.State}.");
    }

    private static async Task TrySendAsync(GatewayClient client, string path, CancellationToken cancellationToken)
    {
        try
        {
            await client.SendAsync(HttpMethod.Post, path, body: null, cancellationToken);
        }
        catch (RemoteException)
        {
            // The range has already ended. The result then shows that the peer was not used.
        }
    }

    /// <summary>Polls a resource until it meets a condition, or until the timeout, and returns its last state.</summary>
    private static async Task<T> WaitAsync<T>(
        GatewayClient client, string path, Func<T, bool> condition, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            T state = await client.GetAsync<T>(path, cancellationToken);
            if (condition(state) || Stopwatch.GetElapsedTime(started) > StepTimeout) return state;
            await Task.Delay(PollInterval, cancellationToken);
        }
    }
}
