using System.Globalization;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Hosting.Stores;

/// <summary>Identifies the chain of a directory, so that the user has to specify it only once.</summary>
/// <remarks><code>
/// opsync-data/            the data directory of a service: state.db, and a directory for each chain
///   10/                   the directory of one chain: blocks.db, state.db, and trie.db once a state is requested;
///                         'opsync sync --data-dir' creates a standalone one
///     chain.json          copy of the most recently specified rollup file, unless the chain is a known network
///     chain.from          path of the original rollup file
/// </code></remarks>
internal static class ChainDirectory
{
    private const string RollupName = "chain.json";
    private const string FromName = "chain.from";

    /// <summary>
    /// Returns a chain's directory: <paramref name="root"/> itself, or a subdirectory if it is a service's data directory.
    /// </summary>
    /// <param name="chainId">The chain, if known. Its directory may not exist yet.</param>
    /// <exception cref="UsageException">The directory holds several chains and none was specified.</exception>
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
            _ => throw new UsageException(
                $"'{root}' holds several chains. Name one with --network or --rollup, or one of these with --data-dir: "
                + $"{string.Join(", ", chains)}."),
        };
    }

    /// <summary>True for the metadata files that identify a directory's chain.</summary>
    public static bool IsMetadataFile(string file) => Path.GetFileName(file) is RollupName or FromName;

    /// <summary>Where a service keeps the blocks of a chain.</summary>
    public static string Of(string root, ulong chainId) => Path.Combine(root, chainId.ToString(CultureInfo.InvariantCulture));

    /// <summary>The directories of chains in the data directory of a service, by chain id.</summary>
    public static IReadOnlyList<string> In(string root) => !Directory.Exists(root) ? [] :
    [
        .. Directory.EnumerateDirectories(root).Select(static d =>
            (Path: d, IsChain: ulong.TryParse(Path.GetFileName(d), NumberStyles.None, CultureInfo.InvariantCulture, out ulong id),
                Id: id))
            .Where(static d => d.IsChain && DataDirectory.HasBlocks(d.Path)).OrderBy(static d => d.Id).Select(static d => d.Path),
    ];

    /// <summary>Identifies a directory's chain, as a known network or by its saved rollup file.</summary>
    /// <exception cref="UsageException">The chain cannot be determined.</exception>
    public static (string? Network, string? Rollup) NameOf(string directory)
    {
        string rollup = Path.Combine(directory, RollupName);
        if (File.Exists(rollup)) return (null, rollup);
        if (DataDirectory.Identify(directory) is not { } chain)
        {
            throw new UsageException(
                $"Give --network NAME or --rollup FILE: '{directory}' does not identify a chain yet.");
        }

        return (
            ValueParser.NetworkOf(chain)
                ?? throw new UsageException(
                    $"'{directory}' belongs to chain {chain.ChainId}, which is not a known network: give --rollup FILE."),
            null);
    }

    /// <summary>
    /// Returns the path of the copy of a rollup file saved at the last start, or null if none of the directories has one.
    /// </summary>
    public static string? FindSavedRollup(IEnumerable<string> directories, string rollup) => directories
        .Where(
            d => TextFile.TryReadTrimmed(Path.Combine(d, FromName), out string? from, out _) && from == Path.GetFullPath(rollup))
        .Select(static d => Path.Combine(d, RollupName)).FirstOrDefault(File.Exists);

    /// <summary>Opens a chain's directory for writing and saves the metadata that identifies the chain.</summary>
    /// <param name="rollup">
    /// Content of the rollup file. Null for a known network, for which a later version may have newer hardfork times.
    /// </param>
    /// <param name="from">Path of the rollup file, if it should be recorded.</param>
    public static DataDirectory OpenWriter(
        string directory, ChainSpec chain, ReadOnlyMemory<byte>? rollup, string? from = null, StorageOptions? options = null)
    {
        DataDirectory opened = DataDirectory.OpenWriter(directory, ChainIdentity.Of(chain), options);
        try
        {
            if (rollup is { } json) SaveRollup(directory, json, from);
            else File.Delete(Path.Combine(directory, RollupName));
            return opened;
        }
        catch
        {
            opened.DisposeAsync().AsTask().GetAwaiter().GetResult();   // releases the lock for the next attempt
            throw;
        }
    }

    /// <summary>Saves a copy of the rollup file next to the chain's blocks.</summary>
    /// <param name="from">Path of the rollup file, if it should be recorded.</param>
    public static void SaveRollup(string directory, ReadOnlyMemory<byte> json, string? from)
    {
        if (!DataDirectory.HasBlocks(directory)) throw new IOException($"{directory} holds no blocks yet.");
        string file = Path.Combine(directory, RollupName);
        WriteIfChanged(file, json.Span);
        if (from is not null && Path.GetFullPath(from) != Path.GetFullPath(file))
            WriteIfChanged(Path.Combine(directory, FromName), Encoding.UTF8.GetBytes(Path.GetFullPath(from)));
    }

    /// <summary>Deletes a chain's files. The directory stays if it has other files, or is a mount point.</summary>
    public static void Delete(string directory)
    {
        DataDirectory.Delete(directory);
        File.Delete(Path.Combine(directory, RollupName));
        File.Delete(Path.Combine(directory, FromName));
        try
        {
            Directory.Delete(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It has no data of OpSync any more.
        }
    }

    private static void WriteIfChanged(string file, ReadOnlySpan<byte> text)
    {
        if (TextFile.TryRead(file, out ReadOnlyMemory<byte> kept, out _) && kept.Span.SequenceEqual(text)) return;
        AtomicFile.Replace(file, text);
    }
}
