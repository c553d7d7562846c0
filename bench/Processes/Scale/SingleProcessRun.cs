using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Scale.ScaleComparison;

namespace OpSync.Bench.Processes.Scale;

/// <summary>The measurements of one process with SQLite. Each starts its own.</summary>
internal static class SingleProcessRun
{
    private const int DistantBlockBytes = 18_000;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(50);
    private static readonly BlockRange DistantWarmUp = new(1, 1_024);
    private static readonly BlockRange DistantRange = new(1_025, 7_168);
    private static readonly BlockRange EndpointWarmUp = new(1, 512);
    private static readonly BlockRange EndpointRange = new(513, 1_536);
    private static readonly Lazy<EndpointChain> Samples =
        new(static () => EndpointChain.FromSamples(BlockBytes, EndpointRange.Last));

    public static async Task MeasureStreamsAsync(Figures figures)
    {
        StoredChain chain = await ClusterRun.OpenChainAsync();
        using ServingPeers peer = new();
        await peer.StartAsync(figures.Program, chain, count: 1);
        JsonObject settings = await chain.ToSettingsAsync(peer.Rollup, [StreamLoad.Stored], peer.Addresses);
        using SingleProcess opsync = new(figures.Program, settings);
        await opsync.WarmUpAsync(StreamLoad.Stored);
        foreach (StreamRoute route in Enum.GetValues<StreamRoute>())
        {
            await StreamLoad.WarmUpAsync(opsync.Gateway, route);
            TimeSpan before = opsync.ProcessorTime;
            StreamTotals totals = await StreamLoad.RunAsync(opsync.Gateway, route);
            double cpu = (opsync.ProcessorTime - before).TotalMilliseconds / totals.Blocks;
            figures.Add("CPU per block of ten streams from one process with SQLite, ms", cpu, route);
        }
    }

    public static async Task MeasureDistantPeerAsync(Figures figures)
    {
        StoredChain chain = await StoredChain.OpenAsync(DistantBlockBytes, DistantRange.Last);
        using ServingPeers peer = new();
        await peer.StartAsync(figures.Program, chain, count: 1);
        (string address, int port) = peer.Listeners[0];
        await using DelayingProxy proxy = new(port, RoundTrip);
        string distant = address.Replace($"/tcp/{port}/", $"/tcp/{proxy.Port}/", StringComparison.Ordinal);
        JsonObject settings = await chain.ToSettingsAsync(peer.Rollup, [DistantWarmUp, DistantRange], [distant]);
        using SingleProcess opsync = new(figures.Program, settings);
        await opsync.WarmUpAsync(DistantWarmUp);

        long before = proxy.Bytes;
        double rate = await opsync.Gateway.BackfillAsync(DistantRange);
        if (proxy.Bytes - before < CompressedShareMin * DistantRange.Count * DistantBlockBytes)
            throw new IOException($"Only {proxy.Bytes - before} bytes passed the proxy, for {DistantRange.Count} blocks.");
        figures.Add("Blocks/s of a backfill from one peer 50 ms away, with 18 kB blocks", rate);
    }

    public static async Task MeasureEndpointAsync(Figures figures)
    {
        await using RpcEndpoint endpoint = new(Samples.Value.ChainId, Samples.Value.FindJson);
        (double cpu, _) = await BackfillAsync(figures.Program, Samples.Value, endpoint);
        figures.Add("CPU per block of a backfill from an RPC endpoint without gzip, ms", cpu);
    }

    public static async Task MeasureGzipAsync(Figures figures)
    {
        EndpointChain chain = EndpointChain.FromRealBlocks(EndpointRange.Last);

        // OpSync does not request gzip over loopback.
        await using RpcEndpoint endpoint = new(chain.ChainId, chain.FindJson, FindOwnAddress()) { OffersGzip = true };
        (_, double bytes) = await BackfillAsync(figures.Program, chain, endpoint);
        figures.Add("Bytes per real block from an RPC endpoint that offers gzip", bytes);
    }

    /// <returns>OpSync's processor time in milliseconds and the endpoint's bytes, both per block.</returns>
    private static async Task<(double Cpu, double Bytes)> BackfillAsync(string program, EndpointChain chain, RpcEndpoint endpoint)
    {
        using TempDirectory directory = new();
        JsonObject settings = chain.ToSettings(directory["rollup.json"], [EndpointWarmUp, EndpointRange], endpoint.Url);
        using SingleProcess opsync = new(program, settings);
        await opsync.WarmUpAsync(EndpointWarmUp);

        TimeSpan cpuBefore = opsync.ProcessorTime;
        long bytesBefore = endpoint.BytesSent;
        await opsync.Gateway.BackfillAsync(EndpointRange);
        double blocks = EndpointRange.Count;
        return ((opsync.ProcessorTime - cpuBefore).TotalMilliseconds / blocks, (endpoint.BytesSent - bytesBefore) / blocks);
    }

    private static IPAddress FindOwnAddress() => NetworkInterface.GetAllNetworkInterfaces()
        .Where(static i => i.OperationalStatus == OperationalStatus.Up)
        .SelectMany(static i => i.GetIPProperties().UnicastAddresses.Select(static u => u.Address))
        .FirstOrDefault(static a => a.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(a))
        ?? throw new IOException("This machine has no IPv4 address other than loopback.");
}
