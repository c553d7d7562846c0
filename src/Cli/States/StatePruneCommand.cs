using System.CommandLine;
using OpSync.Cli.Blocks;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Hosting;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <c>opsync state prune</c>: removes states and deletes the data that no other state references.
internal static class StatePruneCommand
{
    public static Command Create(StoreOptions stores)
    {
        Option<string?> block = StateCommand.Block("Delete the state of this block, complete or not");
        Option<int?> keep = new("--keep") { Description = "Delete all complete states except the highest N", HelpName = "N" };
        Option<bool> force = new("--force") { Description = "Delete without confirmation" };
        Option<bool> dryRun = new("--dry-run") { Description = "Show what would be deleted, without deleting it" };
        Command command =
            new("prune", "Delete states, and the data that no remaining state needs.") { block, keep, force, dryRun };
        command.SetAction(async (parsed, ct) =>
        {
            BlockId? named = StateCommand.ReadBlock(parsed, block);
            int? kept = parsed.GetValue(keep);
            if ((named is null) == (kept is null)) throw new UsageException("Specify either --block NUMBER:HASH or --keep N.");
            if (kept < 0) throw new UsageException($"--keep {kept} is below 0.");
            bool isDry = parsed.GetValue(dryRun);
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct, isWriter: !isDry);
            ITrieStore? states = await store.FindStatesAsync(ct);
            IReadOnlyList<StateRoot> complete = states is null ? [] : await states.GetRootsAsync(ct);
            IReadOnlyList<StateRoot> unfinished = states is null ? [] : await states.GetWantedRootsAsync(ct);
            StateRoot[] removed = named is { } one
                ? [.. complete.Concat(unfinished).Where(r => r.Block == one)]
                : [.. complete.SkipLast(kept!.Value)];
            if (named is not null && removed.Length == 0)
            {
                throw new CommandFailedException(
                    $"No state of block {named} is stored. 'opsync state list' lists the stored states.");
            }

            Terminal.WriteError(removed.Length == 0
                ? $"No states to delete; {complete.Count} retained."
                : $"States to delete ({complete.Except(removed).Count()} retained): {Names(removed)}");
            if (isDry) return PruneCommand.EndDryRun();
            if (states is null) return ExitCode.Done;
            if (removed.Length > 0 && !parsed.GetValue(force) && !await Prompt.IsConfirmedAsync("Delete them?", ct))
                throw new CommandFailedException("Nothing was deleted.");

            // Prune even if no state is removed: an earlier run may have been interrupted.
            long deleted = await PruneAsync(states, removed, ct);
            StateRoot[] open = [.. unfinished.Except(removed)];
            string note = open.Length == 0
                ? ""
                : $". The remaining data can be pruned once no state is incomplete: finish or delete {Names(open)}";
            StatesJson result = new()
            {
                ChainId = store.Blocks.ChainId,
                States = [.. removed.Select(r => StatesJson.State.Of(r, complete.Contains(r)))],
                Deleted = deleted,
            };
            StateCommand.Print(
                parsed.GetValue(stores.Json), result,
                $"{removed.Length} states removed, {deleted} trie nodes, codes and keys deleted{note}");
            return ExitCode.Done;
        });
        return command;
    }

    private static async Task<long> PruneAsync(ITrieStore states, StateRoot[] removed, CancellationToken cancellationToken)
    {
        using StateLine line = new("scanned");
        try
        {
            return await states.PruneAsync([.. removed.Select(static r => r.Root)], line.Show, cancellationToken);
        }
        catch (InvalidDataException e)
        {
            throw new CommandFailedException(
                "A retained state is damaged. Run 'opsync state verify' to find it, then delete it too.", e);
        }
    }

    private static string Names(IEnumerable<StateRoot> states) => string.Join(", ", states.Select(static r => r.Block));
}
