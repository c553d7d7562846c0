using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;

namespace OpSync.Hosting.Configuration;

/// <summary>A rollup configuration file, read once: what it says of the chain, and the text that callers of <c>optimism_rollupConfig</c> get.</summary>
/// <param name="Json">All keys of the file, also those that say nothing about blocks, as programs read them.</param>
/// <param name="Notes">What may be a mistake, each a sentence or two.</param>
internal sealed record RollupFile(ChainSpec Chain, ReadOnlyMemory<byte> Json, IReadOnlyList<string> Notes)
{
    /// <exception cref="UsageException">It is none, and why.</exception>
    public static RollupFile Read(string path)
    {
        if (!TextFile.TryRead(path, out ReadOnlyMemory<byte> text, out string? error)) throw new UsageException($"The rollup file '{path}' {error}.");
        byte[] json;
        try
        {
            using JsonDocument document = JsonDocument.Parse(text, JsonText.Options);
            json = JsonText.ToStrict(document.RootElement);
        }
        catch (JsonException e)
        {
            throw new UsageException($"The rollup file '{path}' {JsonText.Explain(e)}.");
        }
        catch (InvalidOperationException)
        {
            throw new UsageException($"The rollup file '{path}' has a text that is no Unicode.");
        }

        bool isRead = RollupConfig.TryRead(json, out ChainSpec? chain, out string? problem);
        IReadOnlyList<string> notes = RollupWarnings.Find(json, chain);
        if (isRead) return new(chain!, WithNumber(json, chain!), notes);
        string faults = string.Join(". ", [problem!, .. notes]);
        throw new UsageException($"The rollup file '{path}' is not a rollup configuration: {faults}");
    }

    /// <summary>kona-node and base-consensus write the name of a chain. Who asks for the file expects op-node's form.</summary>
    private static byte[] WithNumber(byte[] json, ChainSpec chain)
    {
        JsonObject file = JsonNode.Parse(json)!.AsObject();
        if (file["l2_chain_id"]!.GetValueKind() == JsonValueKind.Number) return json;
        file["l2_chain_id"] = chain.ChainId;
        return Encoding.UTF8.GetBytes(file.ToJsonString());
    }
}
