using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>The built-in chains, under op-node's network names.</summary>
/// <remarks>
/// <code>
/// SuperchainRegistry.txt      a copy of the registry's chains, each with its rollup config
///   + SuperchainAdditions.txt additional keys of live chains, and chains missing from the registry
///   = a rollup config, parsed like any other file
/// </code>
/// </remarks>
public static class SuperchainRegistry
{
    private static readonly Lazy<Dictionary<string, byte[]>> Copied = new(static () => Load("SuperchainRegistry.txt"));
    private static readonly Lazy<Dictionary<string, byte[]>> Added = new(static () => Load("SuperchainAdditions.txt"));

    private static readonly Lazy<Dictionary<ulong, Address>> Signers = new(static () => ReadSigners("SuperchainSigners.txt"));

    private static readonly Lazy<ChainSpec[]> Chains = new(static () =>
        [.. Names.Select(static name => TryGet(name, out ChainSpec? chain, out _) ? chain : null).OfType<ChainSpec>()]);

    /// <summary>Chains that op-node removed in v1.21.0. Their names stay, because users have data for them.</summary>
    private static readonly string[] RemovedFromRegistry =
    [
        "automata-mainnet", "lisk-mainnet", "lisk-sepolia", "mint-mainnet", "polynomial-mainnet", "redstone-mainnet",
        "sseed-mainnet", "xterio-eth-mainnet",
    ];

    /// <summary>The names, for messages and help.</summary>
    public static IReadOnlyCollection<string> Names => [.. Copied.Value.Keys.Union(Added.Value.Keys)];

    /// <summary>True if a built-in chain's hardfork times are no longer maintained.</summary>
    public static bool IsRemovedFromRegistry(string name) => RemovedFromRegistry.Contains(name);

    /// <summary>Finds a chain by name.</summary>
    /// <param name="name">One of <see cref="Names"/>, in lower case.</param>
    /// <param name="chain">The chain, or null.</param>
    /// <param name="rollup">The full <c>optimism_rollupConfig</c> result, including keys that OpSync does not use.</param>
    public static bool TryGet(string name, [NotNullWhen(true)] out ChainSpec? chain, out ReadOnlyMemory<byte> rollup)
    {
        chain = null;
        rollup = default;
        byte[]? copied = Copied.Value.GetValueOrDefault(name);
        byte[]? added = Added.Value.GetValueOrDefault(name);
        if ((copied is null || added is null ? copied ?? added : Merge(copied, added)) is not { } json) return false;
        if (!RollupConfig.TryReadOf(name, json, out chain, out string? error))
            throw new InvalidOperationException($"{name}: {error}");
        rollup = json;
        return true;
    }

    /// <summary>Returns the registered name. Mainnets can be given without a suffix, such as <c>unichain</c>.</summary>
    public static string FullName(string name)
    {
        string main = $"{name}-mainnet";
        return !Names.Contains(name) && Names.Contains(main) ? main : name;
    }

    /// <summary>Returns a chain's block signer, or null if it is unknown.</summary>
    internal static Address? SignerOf(ulong chainId) =>
        Signers.Value.TryGetValue(chainId, out Address signer) ? signer : null;

    /// <summary>The number of the known chain that begins with a block, or null.</summary>
    internal static ulong? FindId(BlockId genesis) => Array.Find(Chains.Value, chain => chain.Genesis == genesis)?.ChainId;

    private static byte[] Merge(byte[] copied, byte[] added)
    {
        JsonObject file = JsonNode.Parse(copied)!.AsObject();
        foreach ((string key, JsonNode? value) in JsonNode.Parse(added)!.AsObject()) file[key] = value!.DeepClone();
        return Encoding.UTF8.GetBytes(file.ToJsonString());
    }

    private static Dictionary<string, byte[]> Load(string file) => Lines(file).ToDictionary(
        static l => l.Key, static l => Encoding.UTF8.GetBytes(l.Value), StringComparer.Ordinal);

    private static Dictionary<ulong, Address> ReadSigners(string file) => Lines(file).ToDictionary(
        static l => ulong.Parse(l.Key, CultureInfo.InvariantCulture),
        static l => Address.TryParse(l.Value.Split(' ')[0], out Address signer) ? signer : throw new FormatException(l.Value));

    private static IEnumerable<(string Key, string Value)> Lines(string file)
    {
        using StreamReader reader = new(typeof(SuperchainRegistry).Assembly.GetManifestResourceStream(file)!);
        while (reader.ReadLine() is { } line)
        {
            if (line.Length == 0 || line.StartsWith('#')) continue;
            int space = line.IndexOf(' ', StringComparison.Ordinal);
            yield return (line[..space], line[(space + 1)..]);
        }
    }
}
