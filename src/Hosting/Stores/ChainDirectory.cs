using System.Globalization;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Hosting.Stores;

/// <summary>What directories tell of their chains, so that nobody names a chain twice.</summary>
/// <remarks><code>
/// opsync-data/            the data directory of a service: state.db, and a directory for each chain
///   10/                   the directory of one chain: blocks.db, state.db, trie.db if a state was ever wanted;
///                         'opsync sync --data-dir' makes one alone
///     chain.json          the rollup file of a chain that is no known network, as it was when it was last named
///     chain.from          where the service had that file from
/// </code></remarks>
internal static class ChainDirectory
{
    private const string RollupName = "chain.json", FromName = "chain.from";

    /// <summary>The directory of a chain: <paramref name="root"/> itself, or one in it if that is the data directory of a service.</summary>
    /// <param name="chainId">The chain, if it is known; it may have no directory yet.</param>
    /// <exception cref="UsageException">There are several.</exception>
    public static string Find(string root, ulong? chainId)
    {
        if (DataDirectory.HasBlocks(root)) return root;
        if (chainId is { } id)
        {
            string own = Of(root, id);
            return DataDirectory.HasBlocks(own) || StateDirectory.Exists(root) ? own : root;
        }

        IReadOnlyList<string> chains = In(root);
        return chains.Count switch
        {
            0 => root,
            1 => chains[0],
            _ => throw new UsageException($"'{root}' holds several chains. Name one with --network or --rollup, or one of these with --data-dir: {string.Join(", ", chains)}."),
        };
    }

    /// <summary>True for the files by which a directory tells its chain.</summary>
    public static bool IsMetadataFile(string file) => Path.GetFileName(file) is RollupName or FromName;

    /// <summary>Where a service keeps the blocks of a chain.</summary>
    public static string Of(string root, ulong chainId) => Path.Combine(root, chainId.ToString(CultureInfo.InvariantCulture));

    /// <summary>The directories of chains in the data directory of a service, by chain id.</summary>
    public static IReadOnlyList<string> In(string root) => !Directory.Exists(root) ? [] :
    [
        .. Directory.EnumerateDirectories(root).Select(static d => (Path: d, IsChain: ulong.TryParse(Path.GetFileName(d), NumberStyles.None, CultureInfo.InvariantCulture, out ulong id), Id: id))
            .Where(static d => d.IsChain && DataDirectory.HasBlocks(d.Path)).OrderBy(static d => d.Id).Select(static d => d.Path),
    ];

    /// <summary>What names the chain of a directory: a known network, or the rollup file that it keeps.</summary>
    /// <exception cref="UsageException">It does not tell.</exception>
    public static (string? Network, string? Rollup) NameOf(string directory)
    {
        string rollup = Path.Combine(directory, RollupName);
        if (File.Exists(rollup)) return (null, rollup);
        if (DataDirectory.Identify(directory) is not { } chain) throw new UsageException($"Give --network NAME or --rollup FILE: '{directory}' holds nothing yet that tells the chain.");
        return (ValueParser.NetworkOf(chain) ?? throw new UsageException($"'{directory}' belongs to chain {chain.ChainId}, which is no known network: give --rollup FILE."), null);
    }

    /// <summary>The text that a rollup file had when the service last started with it; null if none of these directories has
    /// it.</summary>
    public static string? FindSavedRollup(IEnumerable<string> directories, string rollup) => directories
        .Where(d => TextFile.TryReadTrimmed(Path.Combine(d, FromName), out string? from, out _) && from == Path.GetFullPath(rollup))
        .Select(static d => Path.Combine(d, RollupName)).FirstOrDefault(File.Exists);

    /// <summary>Opens the directory of a chain for writing, and keeps there what names the chain.</summary>
    /// <param name="rollup">Its rollup file; null for a known network, whose forks a later version may know better.</param>
    /// <param name="from">Where that file is, if it will be wanted again.</param>
    public static DataDirectory OpenWriter(
        string directory, ChainSpec chain, ReadOnlyMemory<byte>? rollup, string? from = null)
    {
        DataDirectory opened = DataDirectory.OpenWriter(directory, ChainIdentity.Of(chain));
        if (rollup is { } json) SaveRollup(directory, json, from);
        else File.Delete(Path.Combine(directory, RollupName));
        return opened;
    }

    /// <summary>Keeps beside the blocks of a chain what its rollup file says.</summary>
    /// <param name="from">Where that file is, if it will be wanted again.</param>
    public static void SaveRollup(string directory, ReadOnlyMemory<byte> json, string? from)
    {
        if (!DataDirectory.HasBlocks(directory)) throw new IOException($"{directory} holds no blocks yet.");
        string file = Path.Combine(directory, RollupName);
        WriteIfChanged(file, json.Span);
        if (from is not null && Path.GetFullPath(from) != Path.GetFullPath(file))
            WriteIfChanged(Path.Combine(directory, FromName), Encoding.UTF8.GetBytes(Path.GetFullPath(from)));
    }

    private static void WriteIfChanged(string file, ReadOnlySpan<byte> text)
    {
        if (TextFile.TryRead(file, out ReadOnlyMemory<byte> kept, out _) && kept.Span.SequenceEqual(text)) return;
        File.WriteAllBytes(file + ".partial", text);
        File.Move(file + ".partial", file, overwrite: true);
    }
}
