using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using OpSync.Codec.Primitives;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Bench.Micro.Storage;

/// <summary>Durable appends of trie nodes while the store grows, then reads of random ones and a prune of half of them.</summary>
public static class TrieBench
{
    private const int Group = 1_000, Reports = 5, ReadGroups = 200;

    /// <summary>
    /// Arguments: <c>[--nodes N] [--dir D] [--postgres]</c>. Prints the rate for each fifth of the nodes. <c>--postgres</c> uses
    /// a private server with default settings in the temporary directory.
    /// </summary>
    public static async Task<int> Run(string[] args)
    {
        int nodes = int.Parse(Argument(args, "--nodes") ?? "1000000", CultureInfo.InvariantCulture);
        string root = Path.Combine(Argument(args, "--dir") ?? Path.GetTempPath(), $"opsync-bench-{Environment.ProcessId}");
        ChainIdentity chain = new(901, default);
        try
        {
            if (args.Contains("--postgres"))
            {
                if (PostgresServer.Obstacle is { } obstacle) throw new InvalidOperationException(obstacle);
                await using PostgresServer server = await PostgresServer.StartAsync(isDurable: true);
                await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
                    new PostgresOptions { ConnectionString = server.ConnectionString });
                await MeasureAsync(await database.OpenTrieAsync(chain, Below, default), nodes);
                return 0;
            }
            await using DataDirectory directory = DataDirectory.OpenWriter(root, chain);
            await MeasureAsync(directory.OpenTrie(Below), nodes);
            long size = new DirectoryInfo(root).EnumerateFiles("trie.db*").Sum(f => f.Length);
            Console.WriteLine($"{(double)size / nodes:F0} bytes on disk per node");
            return 0;
        }
        finally
        {
            if (Directory.Exists(root)) Directory.Delete(root, recursive: true);
        }
    }

    private static async Task MeasureAsync(ITrieStore store, int nodes)
    {
        StateRoot kept = new(new BlockId(1, Hash(1)), Hash(nodes / 2)), other = new(new BlockId(2, Hash(2)), Hash(nodes - 1));
        await store.WantRootAsync(other, default);
        TrieItem[] group = new TrieItem[Group];
        int part = nodes / Reports / Group * Group;
        for (int done = 0; done + part <= nodes; done += part)
        {
            int start = done;
            await TimeAsync($"append up to {done + part:N0}", part, async () =>
            {
                for (int first = start; first < start + part; first += Group)
                {
                    for (int i = 0; i < Group; i++) group[i] = new TrieItem(Hash(first + i), Node(first + i));
                    await store.AppendAsync(group, default);
                }
            });
        }

        foreach (bool isStored in (bool[])[true, false])
        {
            Random random = new(1);
            int first = isStored ? 0 : nodes;
            await TimeAsync(isStored ? "read stored ones" : "read absent ones", ReadGroups * Group, async () =>
            {
                for (int i = 0; i < ReadGroups; i++)
                {
                    Hash32[] hashes = [.. Enumerable.Range(0, Group).Select(_ => Hash(first + random.Next(nodes - Group)))];
                    IReadOnlyList<byte[]?> found = await store.GetAsync(hashes, default);
                    bool isRight = found.All(f => (f is not null) == isStored);
                    if (!isRight) throw new InvalidOperationException("the store holds something else");
                }
            });
        }

        await store.AddRootAsync(other, default);
        await store.AddRootAsync(kept, default);
        await TimeAsync("prune half of them", nodes, async () => await store.PruneAsync([other.Root], default));
    }

    private static async Task TimeAsync(string name, int nodes, Func<Task> work)
    {
        TimeSpan cpu = Process.GetCurrentProcess().TotalProcessorTime;
        Stopwatch time = Stopwatch.StartNew();
        await work();
        double rate = nodes / time.Elapsed.TotalSeconds;
        double spent = (Process.GetCurrentProcess().TotalProcessorTime - cpu).TotalMicroseconds / nodes;
        Console.WriteLine($"{name,-24} {rate,10:F0} nodes/s {spent,6:F1} us CPU per node");
    }

    /// <summary>
    /// Each node starts with its number and links to the previous node. One long chain is the worst case for a sweep.
    /// </summary>
    private static IReadOnlyList<Hash32> Below(ReadOnlyMemory<byte> node)
    {
        int number = BitConverter.ToInt32(node.Span);
        return number == 0 ? [] : [Hash(number - 1)];
    }

    /// <summary>Creates three account leaves per branch node, with typical sizes.</summary>
    private static byte[] Node(int number)
    {
        byte[] bytes = new byte[number % 4 == 0 ? 532 : 110];
        Fill(bytes, number);
        BitConverter.TryWriteBytes(bytes, number);
        return bytes;
    }

    private static Hash32 Hash(int number)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        Fill(bytes, number);
        return new Hash32(bytes);
    }

    /// <summary>A cheap mixing function (splitmix64) that is distributed like real hashes.</summary>
    private static void Fill(Span<byte> bytes, int seed)
    {
        ulong state = (ulong)seed << 32;
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(bytes))
        {
            state += 0x9e37_79b9_7f4a_7c15;
            ulong mixed = (state ^ (state >> 30)) * 0xbf58_476d_1ce4_e5b9;
            mixed = (mixed ^ (mixed >> 27)) * 0x94d0_49bb_1331_11eb;
            word = mixed ^ (mixed >> 31);
        }
    }

    private static string? Argument(string[] args, string name)
    {
        int index = Array.IndexOf(args, name);
        return index >= 0 && index + 1 < args.Length ? args[index + 1] : null;
    }
}
