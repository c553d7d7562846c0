using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;

namespace OpSync.Bench.Processes;

/// <summary>Writes the configuration of an <c>opsync up</c> that follows gossip and drives clients.</summary>
internal static class FleetConfig
{
    public static string ChainDirectory(string directory, ChainSpec chain) => Path.Combine(directory, "data", $"{chain.ChainId}");

    /// <param name="database">A PostgreSQL connection string; null for SQLite.</param>
    /// <returns>The path of the file.</returns>
    public static async Task<string> WriteAsync(
        string directory, ChainSpec chain, GossipOpNode opNode, IEnumerable<string> engines, string? database)
    {
        await File.WriteAllBytesAsync(Path.Combine(directory, "rollup.json"), RollupConfig.Write(chain));
        await File.WriteAllTextAsync(Path.Combine(directory, "jwt.hex"), new string('7', 64));
        JsonObject followed = new()
        {
            ["rollup"] = "rollup.json",
            ["signer"] = opNode.Signer,
            ["peers"] = new JsonArray(opNode.Address),
            ["receipts"] = "none",   // the stub clients have none
        };
        JsonObject config = new()
        {
            ["dataDir"] = "data",
            ["chains"] = new JsonArray(followed),
            ["nodes"] = new JsonArray([.. engines.Select(NodeOf)]),
            ["p2p"] = new JsonObject { ["listen"] = new JsonArray("none") },
            ["http"] = new JsonObject { ["listen"] = new JsonArray("127.0.0.1:0") },
        };
        if (database is not null) config["postgres"] = database;
        string file = Path.Combine(directory, "opsync.json");
        await File.WriteAllTextAsync(file, config.ToJsonString());
        return file;
    }

    private static JsonNode NodeOf(string url, int index) =>
        new JsonObject { ["name"] = $"client-{index}", ["engine"] = url, ["jwtSecret"] = "jwt.hex", ["driver"] = "opsync" };
}
