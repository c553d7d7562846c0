using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>The chains that are known by name, with the names that op-node has for them.</summary>
/// <remarks>
/// <code>
/// SuperchainRegistry.txt      the registry's chains, copied, each with its rollup configuration
///   + SuperchainAdditions.txt what live chains have besides, and chains that the registry lacks
///   = a rollup configuration, which is read like anybody's file
/// </code>
/// </remarks>
public static class SuperchainRegistry
{
    private static readonly Lazy<Dictionary<string, byte[]>> Copied = new(static () => Load("SuperchainRegistry.txt"));
    private static readonly Lazy<Dictionary<string, byte[]>> Added = new(static () => Load("SuperchainAdditions.txt"));

    private static readonly Lazy<Dictionary<ulong, Address>> Signers = new(static () => ReadSigners("SuperchainSigners.txt"));

    private static readonly Lazy<ChainSpec[]> Chains = new(static () =>
        [.. Names.Select(static name => TryGet(name, out ChainSpec? chain, out _) ? chain : null).OfType<ChainSpec>()]);

    /// <summary>Chains that op-node has left out since v1.21.0. People have data of them, so their names stay.</summary>
    private static readonly string[] RemovedFromRegistry =
    [
        "automata-mainnet", "lisk-mainnet", "lisk-sepolia", "mint-mainnet", "polynomial-mainnet", "redstone-mainnet",
        "sseed-mainnet", "xterio-eth-mainnet",
    ];

    /// <summary>The names, for messages and help.</summary>
    public static IReadOnlyCollection<string> Names => [.. Copied.Value.Keys.Union(Added.Value.Keys)];

    /// <summary>True if nobody keeps the fork times of a known chain up to date any more.</summary>
    public static bool IsRemovedFromRegistry(string name) => RemovedFromRegistry.Contains(name);

    /// <summary>Finds a chain by its name.</summary>
    /// <param name="name">One of <see cref="Names"/>, in lower case.</param>
    /// <param name="chain">The chain, or null.</param>
    /// <param name="rollup">What op-node answers for <c>optimism_rollupConfig</c>: also the keys that say nothing about blocks.</param>
    public static bool TryGet(string name, [NotNullWhen(true)] out ChainSpec? chain, out ReadOnlyMemory<byte> rollup)
    {
        chain = null;
        rollup = default;
        byte[]? copied = Copied.Value.GetValueOrDefault(name), added = Added.Value.GetValueOrDefault(name);
        if ((copied is null || added is null ? copied ?? added : Merge(copied, added)) is not { } json) return false;
        if (!RollupConfig.TryReadOf(name, json, out chain, out string? error))
            throw new InvalidOperationException($"{name}: {error}");
        rollup = json;
        return true;
    }

    /// <summary>The name as this class has it. Of main networks the chain alone will do:
    /// <c>unichain</c>.</summary>
    public static string FullName(string name)
    {
        string main = $"{name}-mainnet";
        return !Names.Contains(name) && Names.Contains(main) ? main : name;
    }

    /// <summary>Who signs the new blocks of a chain; null where that is not known.</summary>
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
