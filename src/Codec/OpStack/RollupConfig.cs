using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>
/// Reads and writes a rollup config: the JSON file that op-node accepts with <c>--rollup.config</c> and returns from
/// <c>optimism_rollupConfig</c>.
/// </summary>
/// <remarks>
/// Keys that do not affect blocks are ignored and not written. OpSync adds one key for chains whose block time changed after
/// genesis: <c>opsync_block_times</c>, a list of <c>{"from_number": 100, "milliseconds": 500}</c>. The legacy key
/// <c>interop_time</c> is used if <c>lagoon_time</c> is missing. For keys of OP Stack variants, see <see cref="RollupVariants"/>.
/// </remarks>
public static class RollupConfig
{
    /// <summary>Largest file in bytes; real ones have about 2 kB.</summary>
    public const int SizeMax = 1 << 20;

    /// <summary>Changes of the block time in one file at most.</summary>
    public const int BlockTimeChangesMax = 256;

    /// <summary>Maximum plausible Unix time in seconds. A larger value must be in milliseconds.</summary>
    public const ulong TimeMax = 100_000_000_000;

    /// <summary>The old key of <see cref="Fork.Lagoon"/>. op-node ignores it since the fork has its new name.</summary>
    public const string InteropKey = "interop_time";

    /// <summary>The key for the time of a fork; Bedrock has none.</summary>
    public static string KeyOf(Fork fork) => fork.ToString().ToLowerInvariant() + "_time";

    /// <summary>Keys that a configuration may lack.</summary>
    public static IReadOnlyList<string> OptionalKeys { get; } =
    [
        .. Enumerable.Range((int)Fork.Regolith, ForkSchedule.Count - 1).Select(f => KeyOf((Fork)f)),
        InteropKey, "opsync_block_times"
    ];

    /// <summary>Parses a rollup config.</summary>
    /// <param name="json">UTF-8 JSON without a byte order mark or comments.</param>
    /// <param name="chain">The chain, or null.</param>
    /// <param name="error">A human-readable error that names the key, or null.</param>
    public static bool TryRead(
        ReadOnlySpan<byte> json, [NotNullWhen(true)] out ChainSpec? chain, [NotNullWhen(false)] out string? error) =>
        TryReadOf(null, json, out chain, out error);

    /// <summary>Parses a rollup config, recording the name of the built-in network that it belongs to.</summary>
    internal static bool TryReadOf(
        string? network, ReadOnlySpan<byte> json, [NotNullWhen(true)] out ChainSpec? chain,
        [NotNullWhen(false)] out string? error)
    {
        chain = null;
        if (json.Length > SizeMax)
        {
            error = $"{json.Length} bytes are more than the {SizeMax} that a rollup configuration may have";
            return false;
        }

        try
        {
            RollupConfigFile? file = JsonSerializer.Deserialize(json, RollupConfigJson.Default.RollupConfigFile);
            chain = Build(file, network, out error);
        }
        catch (JsonException e)
        {
            error = e.Path is null or "$"
                ? $"not a valid rollup configuration object: {e.Message}"
                : $"{e.Path[2..]}: {Explain(e)}";
        }

        return chain is not null;
    }

    /// <summary>Writes what OpSync knows of a chain, in a form that <see cref="TryRead"/> reads back to an equal chain.</summary>
    public static byte[] Write(ChainSpec chain)
    {
        ReadOnlySpan<BlockTime> times = chain.BlockTimes;
        RollupConfigFile file = new()
        {
            Genesis = new()
            {
                L1 = new() { Hash = chain.L1Genesis.Hash.ToString(), Number = chain.L1Genesis.Number },
                L2 = new() { Hash = chain.Genesis.Hash.ToString(), Number = chain.Genesis.Number },
                L2Time = chain.GenesisTime,
            },
            BlockTime = Math.Max(1, times[0].Milliseconds / 1_000),
            L2ChainId = new RollupChainId(chain.ChainId),
            SeqWindowSize = chain.SequencingWindow,
            Base = !chain.IsBaseChain ? null : new()
            {
                Azul = chain.BaseForks.Azul,
                Beryl = chain.BaseForks.Beryl,
                Cobalt = chain.BaseForks.Cobalt,
                Denim = chain.DenimTime,
            },
        };

        // What follows from the keys above need not be listed.
        BlockTime first = new(chain.Genesis.Number, 1_000 * file.BlockTime.Value);
        List<BlockTime> known = [first];
        if (RollupVariants.AddBlockTimes(file, chain.GenesisTime, known) is not null || !times.SequenceEqual(known.ToArray()))
        {
            BlockTime[] listed = times[(times[0] == first && times.Length > 1 ? 1 : 0)..].ToArray();
            file.OpsyncBlockTimes = Array.ConvertAll(
                listed, static t => new RollupConfigBlockTime { FromNumber = t.FromNumber, Milliseconds = t.Milliseconds });
        }

        for (Fork fork = Fork.Regolith; (int)fork < ForkSchedule.Count; fork++) file.SetTime(fork, chain.Forks[fork]);
        return JsonSerializer.SerializeToUtf8Bytes(file, RollupConfigJson.Default.RollupConfigFile);
    }

    /// <summary>Replaces serializer errors that name internal types with the expected kind of value.</summary>
    private static string Explain(JsonException fault)
    {
        if (!fault.Message.StartsWith("The JSON value could not be converted", StringComparison.Ordinal)) return fault.Message;
        string key = fault.Path![(fault.Path!.LastIndexOf('.') + 1)..];
        return "must be " + key switch
        {
            "hash" => "a string",
            "genesis" or "l1" or "l2" or "base" => "an object",
            "opsync_block_times" => "a list",
            _ => key[^1] == ']' ? "an object" : "a whole number, not negative",
        };
    }

    /// <summary>Adds the block time at genesis and each later change to <paramref name="blockTimes"/>.</summary>
    /// <returns>An error message, or null.</returns>
    private static string? ReadBlockTimes(RollupConfigFile file, BlockTime initial, ulong genesisTime, List<BlockTime> blockTimes)
    {
        RollupConfigBlockTime?[] changes = file.OpsyncBlockTimes ?? [];
        if (changes.Length > BlockTimeChangesMax) return $"opsync_block_times: more than {BlockTimeChangesMax}";
        foreach (RollupConfigBlockTime? change in changes)
        {
            if (change is null) return "opsync_block_times: an entry is null";
            blockTimes.Add(new(change.FromNumber, change.Milliseconds));
        }

        // An entry at genesis overrides block_time, which cannot express fractions of a second.
        if (blockTimes.Count == 0 || blockTimes[0].FromNumber != initial.FromNumber) blockTimes.Insert(0, initial);

        // An explicit list of changes overrides those derived from hardfork times.
        if (changes.Length == 0 && RollupVariants.AddBlockTimes(file, genesisTime, blockTimes) is { } late) return late;
        string? error = ChainSpec.FindBlockTimeError(initial.FromNumber, blockTimes.ToArray());
        return error is null ? null : $"opsync_block_times: {error}";
    }

    /// <summary>Reads the chain ID. If the file gives a name instead, the genesis block identifies the chain.</summary>
    /// <returns>An error message, or null.</returns>
    private static string? ReadChainId(RollupConfigFile file, BlockId genesis, out ulong chainId)
    {
        chainId = 0;
        if (file.L2ChainId is not { } given || given is { Number: 0, Name: null }) return "l2_chain_id: missing or 0";
        chainId = given.Name is null ? given.Number : SuperchainRegistry.FindId(genesis) ?? 0;
        return chainId == 0 ? $"l2_chain_id: '{given.Name}' is not a known chain name; use the numeric chain ID" : null;
    }

    private static ChainSpec? Build(RollupConfigFile? file, string? network, out string? error)
    {
        if (file is null) return Fail("the file holds null instead of an object", out error);
        if (file.Genesis is not { } genesis) return Fail("genesis: missing", out error);
        if (!TryReadId("genesis.l1", genesis.L1, out BlockId l1, out error)) return null;
        if (!TryReadId("genesis.l2", genesis.L2, out BlockId l2, out error)) return null;
        if (genesis.L2Time is not { } genesisTime) return Fail("genesis.l2_time: missing", out error);
        if (genesisTime > TimeMax)
        {
            return Fail(
                $"genesis.l2_time: {genesisTime} is beyond the year 5000; it is a number of seconds, not milliseconds",
                out error);
        }

        error = ReadChainId(file, l2, out ulong chainId);
        if (error is not null) return null;
        if (file.BlockTime is not (> 0 and <= uint.MaxValue and { } blockTime))
            return Fail("block_time: missing, 0 or too large; it is a number of seconds", out error);

        Span<ulong?> times = new ulong?[ForkSchedule.Count];
        for (Fork fork = Fork.Regolith; (int)fork < times.Length; fork++) times[(int)fork] = file.GetTime(fork);
        RollupVariants.AdjustForks(file, times);
        if (!ForkSchedule.TryCreate(times, out ForkSchedule? forks, out error))
        {
            error = $"fork times: {error}";
            return null;
        }

        List<BlockTime> blockTimes = [];
        error = ReadBlockTimes(file, new BlockTime(l2.Number, 1_000 * blockTime), genesisTime, blockTimes);
        if (error is not null) return null;
        return new ChainSpec(chainId, l2, genesisTime, l1, forks, blockTimes.ToArray())
        {
            SequencingWindow = Math.Max(file.SeqWindowSize ?? ChainSpec.SequencingWindowDefault, file.AltDa ?? 0),
            BatchWindow = file.SeqWindowSize ?? ChainSpec.SequencingWindowDefault,
            AltDaWindow = file.AltDa ?? 0,
            IsLagoonWithdrawn = file.IsLagoonWithdrawn,
            DenimTime = file.Base?.Denim,
            BaseForks = (file.Base?.Azul, file.Base?.Beryl, file.Base?.Cobalt),
            Network = network,
        };
    }

    private static bool TryReadId(string key, RollupConfigBlock? block, out BlockId id, out string? error)
    {
        id = default;
        error = null;
        if (block is null) error = $"{key}: missing";
        else if (block.Number is null) error = $"{key}.number: missing";
        else if (!Hash32.TryParse(block.Hash, out Hash32 hash)) error = $"{key}.hash: '{block.Hash}' is not a 32-byte hex hash";
        else id = new BlockId(block.Number.Value, hash);
        return error is null;
    }

    private static ChainSpec? Fail(string message, out string? error)
    {
        error = message;
        return null;
    }
}
