using System.IO.Compression;
using System.Text;
using System.Text.Json;

namespace OpSync.TestKit;

/// <summary>The state of the highest block of the recorded chain (<see cref="DevnetBlocks"/>), as geth dumped it.</summary>
public static class DevnetDump
{
    private static readonly string Folder = RepositoryRoot.Combine("tests", "Vectors", "devnet");

    /// <summary>The dump as it was recorded, gzip.</summary>
    public static string File { get; } = Path.Combine(Folder, "state", "dump.jsonl.gz");

    /// <summary>The decompressed dump.</summary>
    public static string Text { get; } = Unpack(File);

    /// <summary>JSON array of geth's responses to <c>eth_getProof</c> at this block.</summary>
    public static string Proofs => System.IO.File.ReadAllText(Path.Combine(Folder, "state", "eth_getProof.json"));

    /// <summary>The block as a <c>payload_by_number</c> response.</summary>
    public static byte[] Payload
    {
        get
        {
            string last = Unpack(Path.Combine(Folder, "payload_by_number.jsonl.gz")).TrimEnd().Split('\n')[^1];
            using JsonDocument json = JsonDocument.Parse(last);
            return Convert.FromHexString(json.RootElement.GetProperty("answer").GetString()!);
        }
    }

    /// <summary>Reads a gzip-compressed text file.</summary>
    public static string Unpack(string file)
    {
        using StreamReader reader = new(new GZipStream(System.IO.File.OpenRead(file), CompressionMode.Decompress), Encoding.UTF8);
        return reader.ReadToEnd();
    }
}
