using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Arguments;

/// <summary>The chain that a local command works on and the directory of its blocks: as the command line names them, or else as the directory
/// tells.</summary>
/// <param name="Directory">Where its blocks are, or will be.</param>
/// <param name="Rollup">Its rollup file; null for a known network.</param>
internal sealed record ChainLocation(ChainSpec Chain, string Directory, ReadOnlyMemory<byte>? Rollup)
{
    /// <param name="dataDir">Value of --data-dir; null for the directory of the service that is configured here.</param>
    /// <exception cref="UsageException">Nothing tells the chain.</exception>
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
        directory ??= dataDir is null ? ChainDirectory.Of(root, chain.ChainId) : ChainDirectory.Find(root, chain.ChainId);
        return new ChainLocation(chain, directory, rollup is null ? null : json);
    }

    private static string OwnRoot()
    {
        (string dataDir, string? postgres) = AmbientConfig.Stores();
        return postgres is null ? dataDir : throw new UsageException("Give --data-dir DIR or --gateway URL: the service that is set up here keeps its blocks in PostgreSQL.");
    }

    /// <summary>Opens it for writing; it need not exist.</summary>
    public DataDirectory OpenWriter()
    {
        if (NetworkDisk.Warning(Directory) is { } warning) Console.Error.WriteLine($"warning: {warning}");
        try
        {
            return ChainDirectory.OpenWriter(Directory, Chain, Rollup);
        }
        catch (DataDirectoryException e) when (e.Reason == DataDirectoryReason.InUse)
        {
            throw InUseError(e);
        }
    }

    /// <summary>Says whom to ask where another process writes to a directory.</summary>
    public static IOException InUseError(DataDirectoryException inUse) =>
        new($"{inUse.Message} If that is a service, --gateway URL lets it do the work.", inUse);

    /// <summary>Refuses a height that no block of the chain has.</summary>
    public void CheckHeight(string option, ulong height)
    {
        if (height < Chain.Genesis.Number) throw new UsageException($"{option} {height} is below the genesis block {Chain.Genesis.Number} of chain {Chain.ChainId}: its blocks begin there.");
    }

    public DataDirectory OpenReader() => DataDirectory.OpenReader(Directory, ChainIdentity.Of(Chain));
}
