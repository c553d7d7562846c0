using System.IO.Compression;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.TestKit;

/// <summary>The blocks of the recorded chain in tests/Vectors/devnet, as op-geth returns them.</summary>
public static class DevnetBlocks
{
    private static readonly Lazy<(Dictionary<string, byte[]> All, string Last)> Blocks = new(Load);

    private static readonly Lazy<BlockId[]> s_ids = new(static () => [.. Enumerable.Range(0, Last + 1).Select(static n =>
    {
        using JsonDocument json = JsonDocument.Parse(Find($"0x{n:x}")!);
        return new BlockId((ulong)n, Hash32.Parse(json.RootElement.GetProperty("hash").GetString()!));
    })]);

    /// <summary>Chain id.</summary>
    public const ulong ChainId = 901;

    /// <summary>Highest block.</summary>
    public const int Last = 460;

    /// <summary>Configuration of the chain.</summary>
    public static string Rollup { get; } = RepositoryRoot.Combine("tests", "Vectors", "devnet", "rollup.json");

    /// <summary>The highest block as NUMBER:HASH.</summary>
    public static string Anchor => Blocks.Value.Last;

    /// <summary>Number and hash of each block. Returns a new list on each call.</summary>
    public static List<BlockId> Ids => [.. s_ids.Value];

    /// <summary>A block as JSON, by number in hex or by hash; null for none.</summary>
    public static byte[]? Find(string which) => Blocks.Value.All.GetValueOrDefault(which);

    private static (Dictionary<string, byte[]>, string) Load()
    {
        Dictionary<string, byte[]> all = [];
        string last = "";
        string file = RepositoryRoot.Combine("tests", "Vectors", "devnet", "eth_getBlockByNumber.jsonl.gz");
        using StreamReader reader = new(new GZipStream(File.OpenRead(file), CompressionMode.Decompress));
        while (reader.ReadLine() is { Length: > 0 } line)
        {
            using JsonDocument json = JsonDocument.Parse(line);
            string number = json.RootElement.GetProperty("number").GetString()!;
            string hash = json.RootElement.GetProperty("hash").GetString()!;
            all[number] = all[hash] = all["latest"] = Encoding.UTF8.GetBytes(line);
            last = $"{Convert.ToInt32(number, 16)}:{hash}";
        }

        return (all, last);
    }
}
