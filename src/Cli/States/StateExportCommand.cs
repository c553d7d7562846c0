using System.CommandLine;
using System.IO.Pipelines;
using OpSync.Cli.Blocks;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Hosting;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <summary><c>opsync state export</c>: writes a stored state as a dump.</summary>
internal static class StateExportCommand
{
    public static Command Create(StoreOptions stores)
    {
        Argument<string> file = new("FILE") { Description = NewFile.Help };
        Option<string?> block = StateCommand.Block("Block whose state to export; default: the highest with a stored state");
        Option<bool> force = new("--force") { Description = "Overwrite the file without confirmation" };
        Command command = new("export", "Write a stored state as JSON lines that 'opsync state import' reads.")
        {
            block, force, file,
        };
        command.SetAction(async (parsed, ct) =>
        {
            BlockId? wanted = StateCommand.ReadBlock(parsed, block);
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
            ITrieStore? states = await store.FindStatesAsync(ct);
            StateRoot root = (await StateCommand.FindCompleteAsync(states, wanted, ct))[^1];
            StateReader reader = new(states!, root.Root);
            string target = parsed.GetValue(file)!;
            if (NewFile.IsStdout(target) && parsed.GetValue(stores.Json))
                throw new UsageException("--json cannot be used when the state is written to stdout. Specify a file.");
            await NewFile.WriteAsync(
                target, parsed.GetValue(force), (stream, token) => WriteAsync(stream, reader, root.Root, token), ct);
            if (NewFile.IsStdout(target)) return ExitCode.Done;
            StatesJson.State written = StatesJson.State.Of(root) with { Accounts = reader.Accounts, Slots = reader.Slots };
            StateCommand.Print(
                parsed.GetValue(stores.Json), new StatesJson { ChainId = store.Blocks.ChainId, States = [written] },
                $"{reader.Accounts} accounts and {reader.Slots} slots written to {target}: the state of block {root.Block}");
            return ExitCode.Done;
        });
        return command;
    }

    private static async Task WriteAsync(Stream target, StateReader reader, Hash32 root, CancellationToken cancellationToken)
    {
        using StateLine line = new("written");
        PipeWriter output = PipeWriter.Create(target, new StreamPipeWriterOptions(leaveOpen: true));
        using (StateDumpWriter writer = new(output))
        {
            writer.Write(new StateDumpItem.Root(root));
            while (await reader.ReadAsync(cancellationToken) is { } items)
            {
                foreach (StateDumpItem item in await reader.NameAsync(items, cancellationToken)) writer.Write(item);
                writer.Flush();
                await output.FlushAsync(cancellationToken);
                line.Show(reader.Accounts, reader.Slots);
            }
        }

        await output.CompleteAsync();
        if (reader.Fault is { } fault)
            throw new CommandFailedException($"{fault} Run 'opsync state verify' to check all states.");
    }
}
