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
///                         'opsync sync --data-dir' creates these files directly in a new directory, and 'opsync up' moves them
///     chain.json          copy of the most recently specified rollup file, unless the chain is a known network
///     chain.from          path of the original rollup file
/// </code></remarks>
internal static class ChainDirectory
{
    private const string RollupName = "chain.json";
    private const string FromName = "chain.from";

    /// <summary>
    /// Returns a chain's directory: <paramref name="root"/> itself, its subdirectory, or the one that its service recorded.
    /// </summary>
    /// <param name="chainId">The chain, if known. Its directory may not exist yet.</param>
    /// <param name="isConfigured">True for the configured service's root, in which a new chain gets a subdirectory.</param>
    /// <exception cref="UsageException">Several directories match.</exception>
    /// <exception cref="IOException">The chain's files are incomplete, or its disk is not mounted.</exception>
    public static string Find(string root, ulong? chainId, bool isConfigured = false)
    {
        ChainMove.ThrowIfInterrupted(root);
        if (DataDirectory.HasBlocks(root)) return chainId is null ? root : FindBesideRoot(root, chainId.Value, isConfigured);
        if (chainId is not null) return isConfigured || HasData(root) ? FindBelow(root, chainId.Value) : root;

        ulong[] recorded = [.. DataPaths.Read(root).Chains.Keys];
        string[] chains =
            [.. In(root).Except(recorded.Select(id => Of(root, id))), .. recorded.Select(id => FindBelow(root, id))];
        return chains.Length switch
        {
            0 => root,
            1 => chains[0],
            _ => throw new UsageException(
                $"'{root}' holds several chains. Name one with --network or --rollup, or one of these with --data-dir: "
                + $"{string.Join(", ", chains)}."),
        };
    }

    /// <summary>True if a data directory holds a chain or a service's state, in either layout.</summary>
    public static bool HasData(string root) =>
        ChainMove.FindUnmoved(root) is not null || StateDirectory.Exists(root) || In(root).Count > 0;

    /// <summary>Prepares a data directory for a service, by moving a chain that is stored directly in it.</summary>
    /// <returns>The chain's new directory, or null if there was nothing to move.</returns>
    public static string? MoveToSubdirectory(string root) => ChainMove.Run(root, [RollupName, FromName]);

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

    /// <summary>Returns a chain's directory in a root that has a directory for each chain.</summary>
    private static string FindBelow(string root, ulong chainId)
    {
        string own = Of(root, chainId);
        if (!DataPaths.Read(root).Chains.TryGetValue(chainId, out string? recorded)) return own;
        return Array.Find([recorded, own], DataDirectory.HasBlocks)
            ?? throw new IOException($"No blocks of chain {chainId} found in {recorded}. Is its disk mounted?");
    }

    /// <summary>Returns a chain's directory in a root that itself stores a chain, possibly another one.</summary>
    private static string FindBesideRoot(string root, ulong chainId, bool isConfigured)
    {
        string own = Of(root, chainId);
        bool hasOwn = DataDirectory.HasBlocks(own);
        if (!hasOwn && !isConfigured) return root;
        if (DataDirectory.Identify(root)?.ChainId != chainId) return own;
        return hasOwn
            ? throw new UsageException(
                $"Both '{root}' and '{own}' hold chain {chainId}. Move '{own}' away, or use it as --data-dir.")
            : root;
    }

    private static void WriteIfChanged(string file, ReadOnlySpan<byte> text)
    {
        if (TextFile.TryRead(file, out ReadOnlyMemory<byte> kept, out _) && kept.Span.SequenceEqual(text)) return;
        AtomicFile.Replace(file, text);
    }
}
