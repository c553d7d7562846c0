using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Server;

/// <c>opsync member-key new</c>: creates or replaces the key with which silos and gateways authenticate each other.
internal static class MemberKeyCommand
{
    public static Command Create()
    {
        Command create = new("new", "Create or replace the member key in the database. Stop all silos and gateways first.");
        DatabaseOptions database = new(create);
        create.SetAction(async (parsed, cancellationToken) =>
        {
            await PostgresMemberKey.ReplaceAsync(database.Read(parsed), cancellationToken);
            await Console.Out.WriteLineAsync("Stored a new member key. Start the silos and gateways.", CancellationToken.None);
            return ExitCode.Done;
        });
        return new Command("member-key", "The key with which silos and gateways authenticate each other.") { create };
    }
}
