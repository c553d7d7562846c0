using System.Diagnostics;
using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>An act of <see cref="DemoTour"/>: a service brings an execution client to the tip.</summary>
internal static class DemoEngineAct
{
    private static readonly TimeSpan ActTimeout = TimeSpan.FromMinutes(3);

    /// <param name="directory">Directory whose <c>service</c> subdirectory holds the data of the first act.</param>
    /// <param name="synced">The heads of the first service when it stopped.</param>
    /// <returns>False on timeout.</returns>
    public static async Task<bool> PlayAsync(
        string directory, string rollup, ChainSpec chain, HeadsReport synced, CancellationToken cancellationToken)
    {
        DemoTour.Print("Act 3: sync an execution client to the tip");
        string service = Path.Combine(directory, "service");
        StoredBlock first;
        await using (DataDirectory store = DataDirectory.OpenReader(service, ChainIdentity.Of(chain)))
            first = (await store.Blocks.GetAsync(synced.From!.Value, TrustRank.Signed, cancellationToken))!;
        ulong tip = synced.Stored!.Value.Number;
        await using DemoEngine engine = new(chain.ChainId, first.Id, tip);
        DemoTour.Print($"  A stub execution client is at block {first.Number} and has no peers.");
        long started = Stopwatch.GetTimestamp();
        using DemoProcess process = DemoProcess.Start(
            directory, "up", "--rollup", rollup, "--data-dir", Path.Combine(directory, "up"),
            "--set", $"chains[0].dataDir={service}", "--set", "chains[0].follow.depth=none",
            "--p2p-listen", "none", "--http-listen", "127.0.0.1:0",
            "--log-level", "error", "--engine", engine.Url);
        try
        {
            await engine.Done.WaitAsync(ActTimeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            DemoTour.Print("  Timed out waiting for the client to reach the tip.");
            return false;
        }

        string seconds = Stopwatch.GetElapsedTime(started).TotalSeconds.ToString("F1", CultureInfo.InvariantCulture);
        DemoTour.Print($"  'opsync up --engine {engine.Url}' sent it the blocks up to {tip}");
        DemoTour.Print($"  in {seconds} s, including startup.");
        return true;
    }
}
