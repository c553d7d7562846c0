using System.CommandLine;
using System.Text.Json;
using OpSync.Cli.Blocks;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <c>opsync state</c>: manages world state (accounts, storage and code after a block).
internal static class StateCommand
{
    public static Command Create()
    {
        StoreOptions stores = new();
        Command command = new("state", "Manage the stored world state of blocks: accounts, storage and code.")
        {
            StateImportCommand.Create(stores),
            StateFetchCommand.Create(stores),
            List(stores),
            Verify(stores),
            StateExportCommand.Create(stores),
            StatePruneCommand.Create(stores),
        };
        stores.AddTo(command);
        command.SetAction((parsed, ct) => ListAsync(stores, parsed, ct));
        return command;
    }

    /// <summary>Creates the option that selects the block of a state.</summary>
    public static Option<string?> Block(string description) =>
        new("--block") { Description = description, HelpName = "NUMBER:HASH" };

    /// <summary>Returns the value of the <see cref="Block"/> option, or null.</summary>
    public static BlockId? ReadBlock(ParseResult parsed, Option<string?> option) =>
        parsed.GetValue(option) is { } text ? ValueParser.Block(option.Name, text) : null;

    /// <summary>Returns all complete states, or the state of one block.</summary>
    /// <exception cref="CommandFailedException">No state was found. The message suggests a fix.</exception>
    public static async Task<IReadOnlyList<StateRoot>> FindCompleteAsync(
        ITrieStore? states, BlockId? block, CancellationToken cancellationToken)
    {
        IReadOnlyList<StateRoot> roots = states is null ? [] : await states.GetRootsAsync(cancellationToken);
        if (block is { } one) roots = [.. roots.Where(r => r.Block == one)];
        if (roots.Count > 0) return roots;
        throw new CommandFailedException(
            $"{(block is null ? "No state" : $"No complete state of block {block}")} is stored. "
            + "'opsync state list' lists the stored states; 'opsync state import' stores one.");
    }

    public static void Print(bool json, StatesJson result, string text) =>
        Console.Out.WriteLine(json ? JsonSerializer.Serialize(result, CliJson.Default.StatesJson) : text);

    private static Command List(StoreOptions stores)
    {
        Command command = new("list", "List the blocks whose state is stored.");
        command.SetAction((parsed, ct) => ListAsync(stores, parsed, ct));
        return command;
    }

    private static async Task<int> ListAsync(StoreOptions stores, ParseResult parsed, CancellationToken ct)
    {
        await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
        List<StatesJson.State> found = [];
        if (await store.FindStatesAsync(ct) is { } states)
        {
            found.AddRange((await states.GetRootsAsync(ct)).Select(static r => StatesJson.State.Of(r)));
            found.AddRange((await states.GetWantedRootsAsync(ct)).Select(static r => StatesJson.State.Of(r, isComplete: false)));
        }

        StatesJson result = new() { ChainId = store.Blocks.ChainId, States = found };
        if (parsed.GetValue(stores.Json))
        {
            Print(json: true, result, "");
        }
        else if (found.Count == 0)
        {
            await Console.Out.WriteLineAsync("No state is stored.", CancellationToken.None);
        }
        else
        {
            TextTable.Print(
                found,
                new("block", static s => $"{s.Number}:{s.Hash}"),
                new("state", static s => s.Complete ? "complete" : "incomplete"),
                new("state root", static s => s.StateRoot, 1));
        }

        return ExitCode.Done;
    }

    private static Command Verify(StoreOptions stores)
    {
        Option<string?> block = Block("Verify the state of this block only");
        Command command = new("verify", "Read every account, slot and code of stored states, and check every hash.") { block };
        command.SetAction(async (parsed, ct) =>
        {
            BlockId? only = ReadBlock(parsed, block);
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
            ITrieStore? states = await store.FindStatesAsync(ct);
            List<StatesJson.State> verified = [];
            List<string> problems = [];
            foreach (StateRoot root in await FindCompleteAsync(states, only, ct))
            {
                StateReader reader = new(states!, root.Root);
                using StateLine line = new("verified");
                while (await reader.ReadAsync(ct) is not null) line.Show(reader.Accounts, reader.Slots);
                if (reader.Fault is { } fault)
                {
                    // Verify the other states too: they share trie nodes, and a corrupt node is deleted only with all states that
                    // use it.
                    problems.Add($"State of block {root.Block}: {fault} "
                        + $"Delete it with 'opsync state prune --block {root.Block}', and import it again.");
                    continue;
                }

                verified.Add(StatesJson.State.Of(root) with { Accounts = reader.Accounts, Slots = reader.Slots });
            }

            foreach (StateRoot root in only is null ? await states!.GetWantedRootsAsync(ct) : [])
                Terminal.WriteError($"Not checked: the incomplete state of block {root.Block}.");

            StatesJson result = new()
            {
                ChainId = store.Blocks.ChainId,
                States = verified,
                Problem = problems.Count > 0 ? string.Join('\n', problems) : null,
            };
            IEnumerable<string> lines = verified.Select(
                static s => $"{s.Number}:{s.Hash}  {s.Accounts} accounts and {s.Slots} slots verified");
            Print(parsed.GetValue(stores.Json), result, string.Join('\n', lines.Concat(problems)));
            return problems.Count == 0 ? ExitCode.Done : ExitCode.Failed;
        });
        return command;
    }
}
