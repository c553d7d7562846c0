using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Client;
using OpSync.Demo;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Demo;

/// <summary>The third part of <c>opsync demo</c>: streams a few blocks with their logs.</summary>
internal static class StreamDemo
{
    private const ulong Last = DemoFleet.OldBlocks + DemoFleet.LagBlocks;
    private const ulong First = Last - 2;

    /// <summary>Returns the URL of a stream of the demo chain's logs.</summary>
    public static string UrlOf(Uri gateway, ulong from) =>
        $"{gateway}v1/chains/{DemoFleet.Chain}/stream?from={from}&format=header&include=logs";

    /// <returns>False on timeout.</returns>
    public static async Task<bool> RunAsync(DemoFleet fleet, Uri url, CancellationToken cancellationToken)
    {
        Terminal.WriteError("\nPart 3: stream blocks with their logs, which OpSync verifies against each block's header.");
        using GatewayClient gateway = new(url, token: null);
        await AddEndpointAsync(fleet, gateway, cancellationToken);
        await Console.Error.WriteLineAsync($"GET {UrlOf(url, First)}&to={Last}", CancellationToken.None);   // not wrapped

        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(DemoPolling.StepTimeout);
        try
        {
            await PrintBlocksAsync(gateway, timeout.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            Terminal.WriteError("Timed out waiting for the stream. Run the demo with --verbose for logs.");
            return false;
        }
        catch (OpSyncException e)
        {
            throw GatewayClient.Explain(e);
        }
    }

    /// <summary>Adds the source of receipts, and waits until streams can use it.</summary>
    private static async Task AddEndpointAsync(DemoFleet fleet, GatewayClient gateway, CancellationToken cancellationToken)
    {
        await fleet.AddEndpointAsync(cancellationToken);
        await DemoPolling.WaitAsync<ChainDetailJson>(
            gateway, $"/v1/chains/{DemoFleet.Chain}",
            static c => c.UsablePeers.Any(static p => p.StartsWith("rpc:", StringComparison.Ordinal)), cancellationToken);
    }

    private static async Task PrintBlocksAsync(GatewayClient gateway, CancellationToken cancellationToken)
    {
        using HttpClient http = gateway.CreateStreamingClient();
        using OpSyncClient client = new(http);
        StreamOptions options = new() { From = First, To = Last, HeadersOnly = true, Include = BlockParts.Logs };
        await foreach (BlockEvent block in client.StreamAsync(DemoFleet.Chain, options, cancellationToken).OfType<BlockEvent>())
        {
            Terminal.WriteOutput($"block {block.Number} {block.Hash}");
            foreach (BlockLog log in block.Logs!) Terminal.WriteOutput($"  log: {DescribeTransfer(log)}");
        }
    }

    /// <summary>Every log of the sample chain is an ERC-20 transfer.</summary>
    private static string DescribeTransfer(BlockLog log) =>
        $"transfer of token {Tail(log.Address)} from {Tail(log.Topics[1])} to {Tail(log.Topics[2])}";

    /// <summary>Shortens an address to its last digits, which a padded topic shares.</summary>
    private static string Tail(string hex) => $"0x...{hex[^4..]}";
}
