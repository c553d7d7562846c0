using System.IO.Compression;
using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

/// <summary>The state of block 460 of the recorded chain, as geth dumped it.</summary>
internal static class DevnetState
{
    private static readonly string Folder = RepositoryRoot.Combine("tests", "Vectors", "devnet", "state");

    public static string Dump { get; } = Unzip(Path.Combine(Folder, "dump.jsonl.gz"));

    public static string Proofs { get; } = File.ReadAllText(Path.Combine(Folder, "eth_getProof.json"));

    /// <summary>Imports a dump into a store, reading it in chunks of the given size.</summary>
    public static (StateImport Import, Dictionary<Hash32, byte[]> Store, string? Fault) Import(
        string dump, Hash32 root, int pieceSize = 10_000, long slotBytesMax = 64 << 20, long accountBytesMax = 64 << 20)
    {
        StateDumpReader reader = new();
        StateImport import = new(root, slotBytesMax, accountBytesMax);
        Dictionary<Hash32, byte[]> store = [];
        List<StateDumpItem> items = [];
        ReadOnlySpan<byte> rest = Encoding.UTF8.GetBytes(dump);
        while (true)
        {
            int size = Math.Min(pieceSize, rest.Length);
            string? fault = reader.Read(rest[..size], isLast: size == rest.Length, items);
            rest = rest[size..];
            foreach (StateDumpItem item in items) Store(import.Take(item));
            items.Clear();
            if ((fault ?? import.Fault) is { } wrong) return (import, store, wrong);
            if (rest.IsEmpty) break;
        }

        Store(import.Finish());
        return (import, store, import.Fault);

        void Store(IEnumerable<TrieItem> built)
        {
            foreach (TrieItem item in built) store[item.Hash] = item.Bytes.ToArray();
        }
    }

    public static string Unzip(string file)
    {
        using StreamReader reader = new(new GZipStream(File.OpenRead(file), CompressionMode.Decompress));
        return reader.ReadToEnd();
    }
}
