using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;

namespace OpSync.Hosting.Configuration;

/// <summary>A parsed rollup config file: the chain spec, and the JSON returned by <c>optimism_rollupConfig</c>.</summary>
/// <param name="Json">The entire file as strict JSON, including keys that do not affect blocks.</param>
/// <param name="Notes">Warnings about likely errors.</param>
internal sealed record RollupFile(ChainSpec Chain, ReadOnlyMemory<byte> Json, IReadOnlyList<string> Notes)
{
    /// <exception cref="UsageException">The file is not a valid rollup config.</exception>
    public static RollupFile Read(string path)
    {
        if (!TextFile.TryRead(path, out ReadOnlyMemory<byte> text, out string? error))
            throw new UsageException($"The rollup file '{path}' {error}.");
        byte[] json;
        try
        {
            using JsonDocument document = JsonDocument.Parse(text, JsonText.Options);
            JsonElement root = document.RootElement;

            // A saved response of optimism_rollupConfig has the rollup config under "result".
            if (root.ValueKind == JsonValueKind.Object && !root.TryGetProperty("genesis", out _)
                && root.TryGetProperty("result", out JsonElement result) && result.ValueKind == JsonValueKind.Object)
            {
                root = result;
            }

            json = JsonText.ToStrict(root);
        }
        catch (JsonException e)
        {
            throw new UsageException($"The rollup file '{path}' {JsonText.Explain(e, text.Span)}.");
        }
        catch (InvalidOperationException)
        {
            throw new UsageException($"The rollup file '{path}' contains a string that is not valid Unicode.");
        }

        bool isRead = RollupConfig.TryRead(json, out ChainSpec? chain, out string? problem);
        IReadOnlyList<string> notes = RollupWarnings.Find(json, chain);
        if (isRead) return new(chain!, WithNumber(json, chain!), notes);
        string faults = string.Join(". ", [problem!, .. notes]);
        throw new UsageException($"The rollup file '{path}' is not a rollup configuration: {faults}");
    }

    /// <summary>
    /// Replaces a chain name, as written by kona-node and base-consensus, with the numeric ID of op-node's format, which callers
    /// expect.
    /// </summary>
    private static byte[] WithNumber(byte[] json, ChainSpec chain)
    {
        JsonObject file = JsonNode.Parse(json)!.AsObject();
        if (file["l2_chain_id"]!.GetValueKind() == JsonValueKind.Number) return json;
        file["l2_chain_id"] = chain.ChainId;
        return Encoding.UTF8.GetBytes(file.ToJsonString());
    }
}
