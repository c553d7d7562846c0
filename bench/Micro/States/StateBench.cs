using System.Globalization;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Demo.Samples;
using OpSync.Modules.State.Tries;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Micro.States;

/// <summary>
/// Measures a state download by a separate process from three libp2p sources, of which one is malicious and one is slow. All
/// share the cores.
/// </summary>
internal static class StateBench
{
    private const int Less = 10;

    /// <summary>
    /// Arguments: <c>[LEAVES]</c>, the number of accounts and slots (default 1,000,000). Measures a tenth of that first.
    /// </summary>
    public static async Task<int> Run(string[] args)
    {
        if (args is [TakingRun.Name, .. string[] rest]) return await TakingRun.RunAsync(rest);
        int leaves = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 1_000_000;
        double less = await MeasureAsync(leaves / Less), all = await MeasureAsync(leaves);
        Print($"time beside that of a {Less}th: {all / less:F1}");
        return 0;
    }

    private static async Task<double> MeasureAsync(int leaves)
    {
        string root = Directory.CreateTempSubdirectory("opsync-bench-").FullName;
        try
        {
            SampleState state = new(leaves);
            Print($"{state.Accounts:N0} accounts, {state.Slots:N0} slots");
            await using GivingSide giving = await GivingSide.StartAsync(Path.Combine(root, "giving"), state);
            string taking = Path.Combine(root, "taking");
            (double seconds, double processor, long items, long bytes, long memory) = await TakingRun.StartAsync(taking, giving);
            await VerifyAsync(taking, giving.Root.Root, state);
            Print($"  {items:N0} nodes and codes, {bytes / 1e6:F0} MB, in {seconds:F1} s: {items / seconds:N0}/s");
            Print($"  processor time of the fetching process: {1e6 * processor / items:F1} µs each");
            Print($"  bytes fetched over bytes used: {(double)giving.Given / bytes:F3}; {giving.Forged:N0} were forged");
            Print($"  peak resident memory of the fetching process: {memory / 1e6:F0} MB");
            return seconds;
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    /// <summary>Reads and hashes the entire trie under the root.</summary>
    private static async Task VerifyAsync(string path, Hash32 root, SampleState state)
    {
        await using DataDirectory directory = DataDirectory.OpenReader(path);
        ITrieStore store = directory.OpenTrie(TrieLinks.Below);
        StateWalk walk = new(root);
        List<StateDumpItem> items = [];
        long leaves = 0;
        while (!walk.IsDone && walk.Fault is null)
        {
            if (walk.NextKeys(256) is { Count: > 0 } keys) walk.Take(await store.GetAsync(keys, default));
            walk.Read(items);
            leaves += items.Count;
            items.Clear();
        }

        if (walk.Fault is not null || leaves != state.Accounts + state.Slots)
            throw new InvalidOperationException($"{walk.Fault} There are {leaves} accounts and slots.");
    }

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
