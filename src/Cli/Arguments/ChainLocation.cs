using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Arguments;

/// <summary>
/// The chain and block directory of a local command, taken from the command line or inferred from the directory.
/// </summary>
/// <param name="Directory">The block directory, which may not exist yet.</param>
/// <param name="Rollup">Content of the rollup file, or null for a known network.</param>
internal sealed record ChainLocation(ChainSpec Chain, string Directory, ReadOnlyMemory<byte>? Rollup)
{
    /// <param name="dataDir">Value of --data-dir; null for the directory of the locally configured service.</param>
    /// <exception cref="UsageException">The chain cannot be determined.</exception>
    public static ChainLocation Find(string? dataDir, string? network, string? rollup)
    {
        string root = dataDir ?? OwnRoot();
        string? directory = null;
        if (network is null && rollup is null)
        {
            directory = ChainDirectory.Find(root, null);
            (network, rollup) = ChainDirectory.NameOf(directory);
        }

        ChainSpec chain = CommonOptions.ChainToRun(network, rollup, out ReadOnlyMemory<byte>? json);
        directory ??= ChainDirectory.Find(root, chain.ChainId, isConfigured: dataDir is null);
        FileOwnership.Track(directory);
        return new ChainLocation(chain, directory, rollup is null ? null : json);
    }

    private static string OwnRoot()
    {
        (string dataDir, string? postgres) = AmbientConfig.Stores();
        return postgres is null
            ? dataDir
            : throw new UsageException(
                "Give --data-dir DIR or --gateway URL: the locally configured service stores its blocks in PostgreSQL.");
    }

    /// <summary>Opens the directory for writing, creating it if necessary.</summary>
    public DataDirectory OpenWriter()
    {
        AmbientConfig.RequireLocalDisk([Directory]);
        try
        {
            return ChainDirectory.OpenWriter(Directory, Chain, Rollup);
        }
        catch (DataDirectoryException e) when (e.Reason == DataDirectoryReason.InUse)
        {
            throw InUseError(e);
        }
    }

    /// <summary>Creates the error for a directory locked by another process, suggesting --gateway.</summary>
    public static CommandFailedException InUseError(DataDirectoryException inUse) =>
        new($"{inUse.Message} If that process is a service, use --gateway URL to run the command through it.", inUse);

    /// <summary>Rejects a height below the chain's genesis block.</summary>
    public void CheckHeight(string option, ulong height)
    {
        if (height < Chain.Genesis.Number)
        {
            throw new UsageException(
                $"{option} {height} is below the genesis block {Chain.Genesis.Number} of chain {Chain.ChainId}: "
                + $"its blocks begin there.");
        }
    }

    public DataDirectory OpenReader() => DataDirectory.OpenReader(Directory, ChainIdentity.Of(Chain));
}
