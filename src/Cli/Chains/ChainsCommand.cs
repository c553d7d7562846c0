using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Silo.Cluster;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Chains;

/// <summary><c>opsync chains delete</c>: deletes all data of a chain, after its removal or a testnet reset.</summary>
internal static class ChainsCommand
{
    public static Command Create()
    {
        Argument<string> chain = new("CHAIN") { Description = "Chain ID, or the name of a known network or a configured chain" };
        Option<string?> dataDir = CommonOptions.ServiceDir();
        Option<string?> postgres = CommonOptions.Postgres();
        Option<string?> config = Flag.Of<string?>("--config", "FILE", "Configuration file (default: the local opsync.json)");
        Option<bool> yes = new("--yes", "-y") { Description = "Delete without confirmation" };
        Command delete = new("delete", "Delete a chain's blocks, heads and ranges. No running process may serve the chain.")
        {
            chain, dataDir, postgres, config, yes,
        };
        delete.SetAction(async (parsed, cancellationToken) =>
        {
            ulong chainId = ParseChain(parsed.GetValue(chain)!, parsed.GetValue(config));
            (string directory, string? database) = (parsed.GetValue(dataDir), parsed.GetValue(postgres)) switch
            {
                (null, null) => AmbientConfig.Stores(parsed.GetValue(config)),
                (not null, not null) => throw new UsageException("Specify either --data-dir or --postgres."),
                var (named, connection) => (named ?? "", connection),
            };
            bool isConfirmed = parsed.GetValue(yes);
            if (database is null && directory.Length > 0) AmbientConfig.RequireLocalDisk([directory], parsed.GetValue(config));
            if (database is null) await DeleteInDirectoryAsync(directory, chainId, isConfirmed, cancellationToken);
            else await DeleteInDatabaseAsync(ValueParser.Database(database), chainId, isConfirmed, cancellationToken);
            await Console.Out.WriteLineAsync($"Deleted the data of chain {chainId}.", CancellationToken.None);
            return ExitCode.Done;
        });
        return new Command("chains", "Manage the stored data of whole chains.") { delete };
    }

    /// <summary>A known network has priority, so that a configuration cannot change what an existing script deletes.</summary>
    private static ulong ParseChain(string text, string? configFile)
    {
        if (ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id)) return id;
        if (SuperchainRegistry.TryGet(SuperchainRegistry.FullName(text), out ChainSpec? known, out _)) return known.ChainId;
        return FindConfigured(text, configFile) ?? throw new UsageException(
            $"Chain '{text}' is neither a known network nor a configured chain. Specify its ID, or the file with --config.");
    }

    private static ulong? FindConfigured(string name, string? configFile)
    {
        SettingValues values = AmbientConfig.Read(configFile);
        if (values.HasUnreadFile) throw new UsageException(string.Join('\n', values.FormatErrors()));
        foreach (int index in values.Entries(Settings.Chains))
        {
            if (!name.Equals(values.Get(Settings.ChainName[index]), StringComparison.OrdinalIgnoreCase)) continue;
            return ValueParser.Chain(values.Get(Settings.ChainNetwork[index]), values.Get(Settings.ChainRollup[index])).ChainId;
        }

        // A chain without a name is called chain-ID.
        return name.Split('-') is ["chain", var id]
            && ulong.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
    }

    private static async Task DeleteInDatabaseAsync(
        PostgresOptions options, ulong chainId, bool isConfirmed, CancellationToken cancellationToken)
    {
        IReadOnlyList<ChainIdentity> stored = await PostgresChains.ListAsync(options, cancellationToken);
        if (stored.Where(c => c.ChainId == chainId).ToArray() is not [var chain])
            throw new CommandFailedException($"Chain {chainId} was not found in the database.");
        if (!isConfirmed) await ConfirmAsync($"{chain} from the database", cancellationToken);
        Terminal.WriteError($"Deleting {chain}.");
        await PostgresChains.DeleteAsync(options, chain, grain => ChainGrains.ChainOf(grain) == chainId, cancellationToken);
    }

    private static async Task DeleteInDirectoryAsync(
        string root, ulong chainId, bool isConfirmed, CancellationToken cancellationToken)
    {
        if (!StateDirectory.Exists(root))
        {
            await DeleteWithoutServiceAsync(root, chainId, isConfirmed, cancellationToken);
            return;
        }

        if (StateDirectory.IsInUse(root))
            throw new CommandFailedException($"Chain {chainId} was not deleted, because OpSync is running. Stop it first.");

        await using StateDirectory state = StateDirectory.Open(root);
        DataPaths paths = DataPaths.Read(root);
        string marker = paths.DiskMarkerOf(chainId);
        string? recorded = File.Exists(marker) ? File.ReadLines(marker).FirstOrDefault() : null;
        string directory = paths.Chains.GetValueOrDefault(chainId) ?? recorded ?? paths.DefaultDirectoryOf(chainId);
        bool hasBlocks = DataDirectory.HasBlocks(directory);
        if (recorded is not null && !hasBlocks)
            throw new CommandFailedException($"No blocks found in {directory}. Mount its disk, or delete {marker}.");
        if (hasBlocks && FindOtherChain(directory, chainId) is { } other)
            throw new CommandFailedException($"{directory} belongs to {other}. Nothing was deleted.");
        if (!isConfirmed) await ConfirmAsync($"chain {chainId} from {root} and {directory}", cancellationToken);

        int grains = await state.State.DeleteGrainsAsync(grain => ChainGrains.ChainOf(grain) == chainId, cancellationToken);
        if (grains == 0 && !hasBlocks) throw new CommandFailedException($"Chain {chainId} was not found in {root}.");
        if (hasBlocks) ChainDirectory.Delete(directory);
        else Terminal.WriteError($"No blocks found in {directory}. If the chain had its own dataDir, delete that too.");
        File.Delete(marker);
    }

    /// <summary>Deletes a chain from a data directory in which no service has run, and which therefore has no heads.</summary>
    private static async Task DeleteWithoutServiceAsync(
        string root, ulong chainId, bool isConfirmed, CancellationToken cancellationToken)
    {
        string parent = Path.GetFullPath(Path.Combine(root, ".."));
        if (!ChainDirectory.HasData(root) || StateDirectory.Exists(parent))
            throw new UsageException($"'{root}' is not a data directory. Specify that of the service with --data-dir.");
        string directory = ChainDirectory.Find(root, chainId);
        if (DataDirectory.Identify(directory)?.ChainId != chainId)
            throw new CommandFailedException($"Chain {chainId} was not found in {root}.");
        if (!isConfirmed) await ConfirmAsync($"chain {chainId} from {directory}", cancellationToken);
        ChainDirectory.Delete(directory);
    }

    private static ChainIdentity? FindOtherChain(string directory, ulong chainId)
    {
        try
        {
            return DataDirectory.Identify(directory) is { } stored && stored.ChainId != chainId ? stored : null;
        }
        catch (DataDirectoryException e) when (e.Reason == DataDirectoryReason.Damaged)
        {
            return null;
        }
    }

    private static async Task ConfirmAsync(string what, CancellationToken cancellationToken)
    {
        if (!Prompt.CanAsk) throw new UsageException($"Cannot prompt without a terminal. Specify --yes to delete {what}.");
        if (!await Prompt.IsConfirmedAsync($"Permanently delete {what}?", cancellationToken))
            throw new CommandFailedException("Nothing was deleted.");
    }
}
