using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using Xunit;

namespace OpSync.TestKit;

/// <summary>A chain spanning all hardforks, recorded from op-node and op-geth in tests/Vectors/devnet.</summary>
public static class DevnetChain
{
    /// <summary>Highest block.</summary>
    public const ulong Last = 460;

    private static readonly string Folder = RepositoryRoot.Combine("tests", "Vectors", "devnet");

    /// <summary>The configuration of the chain.</summary>
    public static byte[] Rollup { get; } = File.ReadAllBytes(Path.Combine(Folder, "rollup.json"));

    /// <summary>The chain spec parsed from the configuration.</summary>
    public static ChainSpec Spec { get; } = Read();

    /// <summary>The responses of payload_by_number for block 1 and all above, ascending.</summary>
    public static IEnumerable<(ulong Number, byte[] Response)> Responses()
    {
        foreach (string line in Lines("payload_by_number.jsonl.gz"))
        {
            using JsonDocument json = JsonDocument.Parse(line);
            yield return (
                json.RootElement.GetProperty("number").GetUInt64(),
                Convert.FromHexString(json.RootElement.GetProperty("answer").GetString()!));
        }
    }

    /// <summary>The responses of eth_getBlockByNumber for block 1 and all above, ascending.</summary>
    public static IEnumerable<JsonObject> Answers() =>
        Lines("eth_getBlockByNumber.jsonl.gz").Skip(1).Select(line => JsonNode.Parse(line)!.AsObject());

    private static IEnumerable<string> Lines(string file)
    {
        using StreamReader reader = new(new GZipStream(File.OpenRead(Path.Combine(Folder, file)), CompressionMode.Decompress));
        while (reader.ReadLine() is { Length: > 0 } line) yield return line;
    }

    private static ChainSpec Read()
    {
        Assert.True(RollupConfig.TryRead(Rollup, out ChainSpec? chain, out string? error), error);
        return chain;
    }
}
