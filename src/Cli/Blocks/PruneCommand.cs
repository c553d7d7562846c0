using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <c>opsync blocks prune</c>: shows which blocks will be deleted, asks for confirmation if interactive, and deletes them.
internal static class PruneCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private const string DiskFullMessage =
        "The disk is full, and pruning needs some space before it frees any. Delete or move another file on that disk first; "
        + "a few megabytes are enough.";

    /// <summary>Maximum number of polls for the chain's status to reflect the deletion.</summary>
    private const int PollsMax = 20;

    public static Command Create(StoreOptions stores)
    {
        Option<ulong> below = CommonOptions.Height("--below", "Delete the blocks below this height");
        Option<bool> force = new("--force")
        {
            Description = "Delete without confirmation, including blocks that a running service still needs",
        };
        Option<bool> yes = new("--yes", "-y") { Description = "Delete without confirmation, unless the blocks are still needed" };
        Option<bool> dryRun = new("--dry-run") { Description = "Show what would be deleted, without deleting it" };
        RemoteOptions remote = new(hasLocalMode: true);
        Command command = new("prune", "Delete old blocks, locally or in a running service.") { below, yes, force, dryRun };
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            ulong end = parsed.GetValue(below);
            bool isDry = parsed.GetValue(dryRun);
            bool isForced = parsed.GetValue(force);
            bool json = parsed.GetValue(stores.Json);
            bool isConfirmed = isForced || parsed.GetValue(yes);
            if (remote.IsGiven(parsed, stores.Local))
            {
                using GatewayClient client = remote.Connect(parsed);
                string chain = await stores.FindChainAsync(parsed, client, cancellationToken);
                return await PruneRemoteAsync(client, chain, end, isDry, isConfirmed, isForced, json, cancellationToken);
            }

            await using StoredBlocks store = await OpenAsync(stores, parsed, !isDry, cancellationToken);
            BlockRange[] stored = await ListAsync(store, cancellationToken);
            Terminal.WriteError(Describe(stored, end));
            if (isDry) return EndDryRun();
            if (!isConfirmed && !await Prompt.IsConfirmedAsync("Delete them?", cancellationToken))
                throw new CommandFailedException("Nothing was deleted.");
            try
            {
                Print(json, store.Blocks.ChainId, await store.Blocks.PruneBelowAsync(end, cancellationToken));
                return ExitCode.Done;
            }
            catch (StoreFullException)
            {
                ulong left = CountBelow(await ListAsync(store, cancellationToken), end);
                return End(json, store.Blocks.ChainId, CountBelow(stored, end), left, DiskFullMessage);
            }
        });
        return command;
    }

    private static async Task<StoredBlocks> OpenAsync(
        StoreOptions stores, ParseResult parsed, bool isWriter, CancellationToken cancellationToken)
    {
        try
        {
            return await stores.OpenAsync(parsed, cancellationToken, isWriter);
        }
        catch (DataDirectoryException e) when (e.Reason == DataDirectoryReason.InUse)
        {
            throw ChainLocation.InUseError(e);
        }
        catch (StoreFullException e)
        {
            throw new CommandFailedException($"Nothing was deleted. {DiskFullMessage}", e);
        }
    }

    private static async Task<BlockRange[]> ListAsync(StoredBlocks store, CancellationToken cancellationToken) =>
        [.. (await store.Blocks.GetRunsAsync(BlocksCommand.AllHeights, TrustRank.Caller, cancellationToken))
            .Select(static i => i.Range)];

    /// <summary>Describes which blocks are deleted and which are retained when pruning below a height.</summary>
    public static string Describe(IReadOnlyList<BlockRange> stored, ulong below)
    {
        ulong all = CountBelow(stored, ulong.MaxValue);
        ulong deletedCount = CountBelow(stored, below);
        return deletedCount == 0
            ? $"No block below {below} is stored; all {all} are retained."
            : $"{Plural.Of(deletedCount, "block")} to delete, "
                + $"from {stored[0].First} to {Math.Min(stored.Last(r => r.First < below).Last, below - 1)}; "
                + $"{all - deletedCount} retained.";
    }

    /// <summary>
    /// Prunes in a running service and waits for completion. Scripts must confirm with a flag, because the blocks may be in use.
    /// </summary>
    private static async Task<int> PruneRemoteAsync(
        GatewayClient client, string chain, ulong below, bool isDry, bool isConfirmed, bool isForced, bool json,
        CancellationToken cancellationToken)
    {
        string path = $"/v1/chains/{Uri.EscapeDataString(chain)}";
        ChainDetailJson detail = await client.GetAsync<ChainDetailJson>(path, cancellationToken);
        BlockRange[] stored = [.. detail.Islands.Select(static i => new BlockRange(i.First, i.Last))];
        Terminal.WriteError(Describe(stored, below));
        if (detail.IslandCount > stored.Length)
            Terminal.WriteError($"These counts omit the {detail.IslandCount - stored.Length} lowest runs, which are pruned too.");
        if (isDry) return EndDryRun();
        if (!isConfirmed)
        {
            if (!Prompt.CanAsk)
            {
                throw new UsageException(
                    "Cannot prompt without a terminal. "
                    + "Specify --yes to delete the blocks, or --force to include those still needed.");
            }

            if (!await Prompt.IsConfirmedAsync("Delete them?", cancellationToken))
                throw new CommandFailedException("Nothing was deleted.");
        }

        PruneJson begun = await client.PostAsync<PruneJson>(
            $"{path}/prune", new PrunePostJson { Below = below, Force = isForced }, cancellationToken);
        using LiveLine live = new();
        StoreReport store;
        while ((store = await client.WatchAsync<StoreReport>($"{path}/store", live, cancellationToken)).Pruning is not null)
            await Task.Delay(PollInterval, cancellationToken);

        // Pruning can fail on a completely full disk. The chain status is a few seconds old, so poll it.
        ulong left = begun.Blocks;
        for (int poll = 0; left > 0 && poll < PollsMax; poll++)
        {
            if (poll > 0) await Task.Delay(PollInterval, cancellationToken);
            detail = await client.GetAsync<ChainDetailJson>(path, cancellationToken);
            left = CountBelow(detail.Islands.Select(static i => new BlockRange(i.First, i.Last)), below);
        }

        // The service knows the free space only for a local disk.
        string reason = store switch
        {
            { Problem: null } => "See the service log for the cause.",
            { Free: not null } => DiskFullMessage,
            _ => store.Problem,
        };
        return End(json, detail.Chain.ChainId, begun.Blocks, left, reason);
    }

    public static int EndDryRun()
    {
        Terminal.WriteError("Dry run: nothing was deleted.");
        return ExitCode.Done;
    }

    private static ulong CountBelow(IEnumerable<BlockRange> stored, ulong below) =>
        stored.Where(r => r.First < below).Aggregate(0ul, (sum, r) => sum + Math.Min(r.Last + 1, below) - r.First);

    /// <summary>Prints the number of deleted blocks, and fails if any remain.</summary>
    private static int End(bool json, ulong chainId, ulong all, ulong left, string reason)
    {
        Print(json, chainId, (long)(all - Math.Min(all, left)));
        return left == 0 ? ExitCode.Done : throw new CommandFailedException($"Failed to delete {left} of the blocks. {reason}");
    }

    private static void Print(bool json, ulong chainId, long pruned) => BlocksCommand.Print(
        json, new StoreJson { ChainId = chainId, Pruned = pruned },
        string.Create(CultureInfo.InvariantCulture, $"{Plural.Of(pruned, "block")} deleted"));
}
