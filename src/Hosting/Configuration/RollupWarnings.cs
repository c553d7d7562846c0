using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Finds likely errors in a rollup config that do not prevent parsing. op-node's files have many keys that do not affect blocks,
/// so a misspelled key would be silently ignored.
/// </summary>
internal static class RollupWarnings
{
    /// <summary>Maximum number of compared keys. Real files have about 30.</summary>
    private const int KeysMax = 256;

    /// <summary>Maximum length of a compared key.</summary>
    private const int KeyLengthMax = 64;

    /// <summary>Returns the warnings.</summary>
    /// <param name="chain">The parsed chain, or null if parsing failed. In that case only misspelled keys are reported.</param>
    public static IReadOnlyList<string> Find(ReadOnlyMemory<byte> json, ChainSpec? chain)
    {
        if (json.Length > RollupConfig.SizeMax) return [];
        try
        {
            using JsonDocument document = JsonDocument.Parse(json);
            if (document.RootElement.ValueKind != JsonValueKind.Object) return [];
            List<string> notes = [.. FindTypos(document.RootElement)];
            if (chain is null) return notes;
            if (FindOldKey(document.RootElement, chain) is { } old) notes.Add(old);
            if (FindUnknownForks(document.RootElement) is { } unknown) notes.Add(unknown);
            if (!IsVariant(document.RootElement) && FindMissing(document.RootElement, chain) is { } missing) notes.Add(missing);
            if (LacksDenim(document.RootElement, chain)) notes.Add(NoDenim);
            if (FindMilliseconds(chain) is { } late) notes.Add(late);
            return notes;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return [];   // invalid JSON or Unicode, which the parser reports
        }
    }

    private const string NoDenim =
        "No time is set for Denim, which changes the block time of Base to 200 ms. Add \"base\": {\"denim\": SECONDS}, "
        + "or use the built-in network instead of the file. Otherwise OpSync cannot follow new blocks.";

    /// <summary>True if a Base config lacks the Denim time. A config that lists the block times does not need it.</summary>
    private static bool LacksDenim(JsonElement root, ChainSpec chain)
    {
        bool hasForks = root.TryGetProperty("base", out JsonElement forks);
        bool hasDenim = hasForks && forks.ValueKind == JsonValueKind.Object && forks.TryGetProperty("denim", out _);
        return (hasForks || chain.ChainId is 8_453 or 84_532) && !hasDenim && chain.BlockTimes.Length == 1;
    }

    /// <summary>True if the hardfork changes the payload layout.</summary>
    public static bool ChangesLayout(Fork fork) =>
        fork > Fork.Bedrock && PayloadVersions.Of(fork) != PayloadVersions.Of(fork - 1);

    /// <summary>Finds misspelled keys. Only keys that are absent are suggested.</summary>
    private static IEnumerable<string> FindTypos(JsonElement root)
    {
        string[] keys = [.. root.EnumerateObject().Take(KeysMax).Select(p => p.Name)];
        string[] missing = [.. RollupConfig.OptionalKeys.Except(keys)];
        if (missing.Length == 0) yield break;
        foreach (string key in keys.Except(RollupConfig.OptionalKeys).Where(k => k.Length <= KeyLengthMax))
        {
            if (NameSuggester.Hint(key, missing) is { Length: > 0 } hint)
                yield return $"'{key}' is not a known key and is ignored.{hint}";
        }
    }

    private static string? FindOldKey(JsonElement root, ChainSpec chain)
    {
        const string old = RollupConfig.InteropKey;
        string key = RollupConfig.KeyOf(Fork.Lagoon);
        if (!root.TryGetProperty(old, out JsonElement value) || value.ValueKind != JsonValueKind.Number) return null;
        bool isUsed = chain.Forks[Fork.Lagoon] == value.GetUInt64();
        if (Has(root, key))
        {
            return isUsed
                ? null
                : $"{old} {value} is ignored because its replacement, {key}, is set to {chain.Forks[Fork.Lagoon]}.";
        }

        return isUsed
            ? $"{old} is deprecated and is read as {key}. Rename it, because current versions of op-node ignore it."
            : $"{old} {value} is ignored. It is the old name of {key}, and Lagoon requires {RollupConfig.KeyOf(Fork.Karst)} "
                + "to be set to the same or an earlier time.";
    }

    /// <summary>Hardforks of op-node and its variants that do not affect payload decoding.</summary>
    private static readonly string[] OtherForks =
    [
        "pectra_blob_schedule_time", "snow_time", "volta_time", "fourier_time", "cel2_time",
        "mantle_base_fee_time", "mantle_everest_time", "mantle_euboea_time",
        "mantle_skadi_time", "mantle_limb_time", "mantle_arsia_time",
    ];

    /// <summary>True for the config of an op-node variant, which has its own hardforks instead of the latest ones.</summary>
    private static bool IsVariant(JsonElement root) =>
        Has(root, "volta_time") || Has(root, "mantle_skadi_time") || root.TryGetProperty("base", out _);

    private static string? FindUnknownForks(JsonElement root)
    {
        string[] unknown =
        [
            .. root.EnumerateObject().Take(KeysMax)
                .Where(p => p.Value.ValueKind == JsonValueKind.Number && p.Name.Length <= KeyLengthMax
                    && p.Name.EndsWith("_time", StringComparison.Ordinal)).Select(p => p.Name)
                .Except([.. RollupConfig.OptionalKeys, .. OtherForks, "block_time"])
                .Where(k => NameSuggester.Hint(k, RollupConfig.OptionalKeys).Length == 0),
        ];
        return unknown.Length == 0
            ? null
            : $"{string.Join(", ", unknown)}: unknown hardfork. If it changes the block format, later blocks are rejected.";
    }

    /// <summary>Adds explicit nulls for unscheduled hardforks, which op-node omits from its rollup config.</summary>
    public static byte[] NameUnplanned(byte[] json, ChainSpec chain)
    {
        JsonObject root = JsonNode.Parse(json)!.AsObject();
        using JsonDocument document = JsonDocument.Parse(json);
        if (IsVariant(document.RootElement)) return json;
        foreach (Fork fork in ForksWithoutTime(document.RootElement, chain)) root[RollupConfig.KeyOf(fork)] = null;
        return Encoding.UTF8.GetBytes(root.ToJsonString());
    }

    /// <summary>
    /// Lists hardforks without a time. Each hardfork requires all earlier ones, so these are the latest. Regolith does not affect
    /// payloads.
    /// </summary>
    private static List<Fork> ForksWithoutTime(JsonElement root, ChainSpec chain)
    {
        List<Fork> missing = [];
        for (Fork fork = Fork.Canyon; (int)fork < ForkSchedule.Count; fork++)
        {
            if (chain.Forks[fork] is null && !root.TryGetProperty(RollupConfig.KeyOf(fork), out _)) missing.Add(fork);
        }

        return missing;
    }

    private static string? FindMissing(JsonElement root, ChainSpec chain)
    {
        List<Fork> missing = ForksWithoutTime(root, chain);
        if (missing.Count == 0) return null;
        string refused = missing.Find(ChangesLayout) is var layout and not Fork.Bedrock
            ? $" If the time is missing, blocks are rejected after {layout} activates."
            : "";
        return $"No time is set for {string.Join(", ", missing)}. "
            + $"If scheduled, add {string.Join(", ", missing.Select(RollupConfig.KeyOf))}; "
            + $"otherwise set the value to null.{refused}";
    }

    /// <summary>Finds a hardfork time in milliseconds, which a service treats as an error.</summary>
    public static string? FindMilliseconds(ChainSpec chain)
    {
        Fork fork = Enumerable.Range(0, ForkSchedule.Count).Select(static f => (Fork)f)
            .FirstOrDefault(f => chain.Forks[f] > RollupConfig.TimeMax);
        return fork == Fork.Bedrock
            ? null
            : $"{RollupConfig.KeyOf(fork)} {chain.Forks[fork]} is beyond the year 5000. Times are in seconds, not milliseconds.";
    }

    private static bool Has(JsonElement root, string key) =>
        root.TryGetProperty(key, out JsonElement value) && value.ValueKind == JsonValueKind.Number;
}
