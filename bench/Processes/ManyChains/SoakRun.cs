using System.Diagnostics;
using System.Security.Cryptography;
using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>Runs one silo with receipts and pruning on an empty database, and prints a row each minute.</summary>
internal static class SoakRun
{
    private const int RowSeconds = 60;

    public static async Task RunAsync(ChainsLoad load, string program)
    {
        await using BenchCluster cluster = new(program, await PostgresServer.StartAsync(isDurable: true));
        for (int i = 0; i < load.Chains; i++)
            await cluster.AddChainAsync(new DrivenChainOptions(i, 1_000 * load.BlockSeconds));
        string keep = $"{RetentionPolicy.NewestKept}";
        Stopwatch time = Stopwatch.StartNew();
        await cluster.StartSilosAsync(1, cluster.Chains.Select(c => c.ToChainSettings(receipts: keep, keep)), load.ContainerMib);
        PrintLine($"The silo is ready after {time.Elapsed.TotalSeconds:0} s, with {cluster.Warnings} warnings.");
        await cluster.WaitForChainsAsync(static c => c.IsAtTip);
        PrintLine($"All clients are at the tip after {time.Elapsed.TotalSeconds:0} s, with {cluster.Warnings} warnings.");

        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
            new PostgresOptions { ConnectionString = cluster.Database });
        long oldBlocks = 0;
        foreach (DrivenChain chain in cluster.Chains) oldBlocks += await StoreOldBlocksAsync(database, chain, load);

        Console.WriteLine("| Minute | Memory, peak, MiB | Cores: silo, PostgreSQL, stubs | Chains: at the tip, finalizing "
            + "| Delay: median, worst, ms | Blocks with receipts | Pruned: blocks, receipts | Warnings |");
        Console.WriteLine("|---|---|---|---|---|---|---|---|");
        for (int minute = 1; minute <= load.Seconds / RowSeconds; minute++)
        {
            string usage = await MeasureMinuteAsync(cluster);
            long receipts = await CountAsync(database, $"opsync_receipts WHERE number > {RecentBlocks.SkippedHeights}");
            long unpruned = await CountAsync(database, $"opsync_receipts WHERE number <= {RecentBlocks.SkippedHeights}");
            long left = await CountAsync(database, $"opsync_canonical WHERE number <= {RecentBlocks.SkippedHeights}");
            PrintLine($"| {minute} | {usage} | {receipts} | {oldBlocks - left}, {oldBlocks - unpruned} | {cluster.Warnings} |");
        }
    }

    private static async Task<string> MeasureMinuteAsync(BenchCluster cluster)
    {
        ChildProcess silo = cluster.Silos[0];
        foreach (DrivenChain chain in cluster.Chains) chain.Delays.Clear();
        TimeSpan[] before = ReadCpu();
        Stopwatch time = Stopwatch.StartNew();
        while (time.Elapsed.TotalSeconds < RowSeconds) await cluster.PollAsync();

        double[] cores = [.. ReadCpu().Zip(before, (end, start) => (end - start) / time.Elapsed)];
        double[] delays = [.. cluster.Chains.SelectMany(static c => c.Delays.Values).DefaultIfEmpty(double.NaN)];
        string chains = $"{cluster.Chains.Count(static c => c.IsAtTip)}, {cluster.Chains.Count(static c => c.IsFinalizing)}";
        return FormattableString.Invariant($"{silo.Memory.Now}, {silo.Memory.Peak} | {cores[0]:0.00}, {cores[1]:0.00}, ")
            + FormattableString.Invariant($"{cores[2]:0.00} | {chains} | {Median(delays):0}, {delays.Max():0}");

        TimeSpan[] ReadCpu() => [silo.ProcessorTime, cluster.PostgresTime, Environment.CpuUsage.TotalTime];
    }

    /// <summary>
    /// Stores tiny placeholders at the heights that expire during the run, and returns their number. Retention spares the latest
    /// 5,000 blocks, so the run's own blocks would not be pruned for hours.
    /// </summary>
    private static async Task<long> StoreOldBlocksAsync(PostgresDatabase database, DrivenChain chain, ChainsLoad load)
    {
        int expiring = (int)(chain.Head - RecentBlocks.SkippedHeights) + (load.Seconds / load.BlockSeconds);
        int count = Math.Min(expiring, (int)RecentBlocks.SkippedHeights - 1);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(ChainIdentity.Of(chain.Spec), default);
        IEnumerable<AppendItem> items = Enumerable.Range(1, count).Select(n => new AppendItem(
            new StoredBlock((ulong)n, Hash(n), Hash(n - 1), chain.Spec.TimestampOf((ulong)n), new byte[100]), TrustRank.Caller));
        foreach (AppendItem[] group in items.Chunk(1_024))
        {
            await store.AppendAsync(group, default);
            StoredReceipts[] receipts = Array.ConvertAll(group, static i => new StoredReceipts(i.Block.Id, new byte[100], []));
            await store.Receipts.AppendAsync(receipts, chain.Head, default);
        }

        return count;

        static Hash32 Hash(int number) => new(SHA256.HashData(BitConverter.GetBytes(number)));
    }

    private static async Task<long> CountAsync(PostgresDatabase database, string rows)
    {
        await using NpgsqlCommand count = database.Source.CreateCommand($"SELECT count(*) FROM {rows}");
        return (long)(await count.ExecuteScalarAsync())!;
    }
}
