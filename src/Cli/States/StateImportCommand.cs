using System.CommandLine;
using OpSync.Cli.Blocks;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <c>opsync state import</c>: rebuilds a state from a client's dump, and stores it if its root matches the block's state root.
internal static class StateImportCommand
{
    public static Command Create(StoreOptions stores)
    {
        Argument<string[]> files = new("FILE")
        {
            Description = "Dump of 'geth snapshot dump' or 'geth dump --iterative', of anvil or of 'opsync state export'; or the "
                + "tables HashedAccounts, HashedStorages and Bytecodes of 'op-reth db list --json'. Plain or gzip; - for stdin",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<string?> block = StateCommand.Block("Stored block that the state belongs to");
        block.Required = true;
        Command command = new("import", "Import a block's state from a client's dump, verified by the block's state root.")
        {
            block, files,
        };
        command.SetAction(async (parsed, ct) =>
        {
            BlockId id = StateCommand.ReadBlock(parsed, block)!.Value;
            using StateFiles dump = await StateFiles.OpenAsync(parsed.GetValue(files)!, ct);
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct, isWriter: true);
            StateRoot root = await StateRoots.FindAsync(store, id, ct);
            ITrieStore states = await store.OpenStatesAsync(ct);
            bool isJson = parsed.GetValue(stores.Json);
            StatesJson result = new() { ChainId = store.Blocks.ChainId, States = [StatesJson.State.Of(root)] };
            if ((await states.GetRootsAsync(ct)).Contains(root))
            {
                StateCommand.Print(isJson, result, $"The state of block {id} is stored already. The dump was not checked.");
                return ExitCode.Done;
            }

            StateImporter importer = new(states, root);
            using StateLine line = new("stored");
            string? fault;
            try
            {
                IStateItems items = await dump.ReadAsync(
                    () => line.Show(importer.Accounts, importer.Slots, dump.Share), ct);
                fault = await importer.RunAsync(items, ct);
            }
            catch (OperationCanceledException)
            {
                line.Dispose();
                Terminal.WriteError(
                    "Interrupted. Run the same command again to resume. The partial state is not used until it is complete.");
                return ExitCode.Incomplete;
            }

            line.Dispose();
            if (fault is not null) throw new CommandFailedException(fault);
            result = result with { States = [result.States[0] with { Accounts = importer.Accounts, Slots = importer.Slots }] };
            string text = $"{importer.Accounts} accounts and {importer.Slots} slots stored: the state of block {id}";
            StateCommand.Print(isJson, result, text);
            return ExitCode.Done;
        });
        return command;
    }
}
