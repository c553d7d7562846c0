using System.Globalization;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;

namespace OpSync.Demo;

/// <summary>An act of <see cref="DemoTour"/>: a service without any peer gets the chain from an RPC endpoint.</summary>
internal static class DemoRpcAct
{
    /// <param name="directory">Directory whose <c>service</c> subdirectory holds the data of the first act.</param>
    /// <param name="synced">The heads of the first service when it stopped.</param>
    /// <returns>False on timeout.</returns>
    public static async Task<bool> PlayAsync(
        string directory, string rollup, ChainSpec chain, HeadsReport synced, CancellationToken cancellationToken)
    {
        DemoTour.Print("Act 2: sync over JSON-RPC");
        using DemoProcess first = DemoProcess.Start(
            directory, "up", "--rollup", rollup, "--data-dir", Path.Combine(directory, "up"),
            "--set", $"chains[0].dataDir={Path.Combine(directory, "service")}", "--set", "chains[0].follow.depth=none",
            "--p2p-listen", "none", "--http-listen", "127.0.0.1:0", "--log-level", "error");
        string url = $"{(await first.ReadLineAsync(cancellationToken)).TrimEnd('/')}/rpc/{chain.ChainId}";
        DemoTour.Print($"  The service serves Ethereum JSON-RPC at {url}.");
        ulong from = synced.From!.Value;
        JsonElement result = await DemoProcess.RunAsync(
            directory, cancellationToken, "sync", "--rollup", rollup, "--endpoint", url,
            "--data-dir", Path.Combine(directory, "second"),
            "--first", from.ToString(CultureInfo.InvariantCulture), "--anchor", synced.Stored!.Value.ToString());
        if (result.GetProperty("result").GetString() != "complete")
        {
            DemoTour.Print($"  The sync did not complete: {result.GetProperty("reason")}");
            return false;
        }

        string seconds = result.GetProperty("seconds").GetDouble().ToString("F1", CultureInfo.InvariantCulture);
        ulong to = synced.Stored.Value.Number;
        DemoTour.Print($"  A second process with only that URL and no peers synced blocks {from} to {to} in {seconds} s.");
        DemoTour.Print("  Each block was rebuilt from JSON and verified by its hash.");
        return true;
    }
}
