using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Libp2p.Identity;

namespace OpSync.Cli.Server;

/// <summary><c>opsync key show</c>: prints peer IDs for allowlists, also of silos that have not started yet.</summary>
internal static class KeyShowCommand
{
    public static Command Create()
    {
        Argument<string[]> silos = new("SILO") { Description = "Names of silos (default: the local service)" };
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file of the service (default: the local opsync.json)");
        Command command = new("show", "Print the peer ID of the local service, or of each named silo.") { silos, config };
        command.SetAction(parsed =>
        {
            string? file = parsed.GetValue(config);
            string[] names = parsed.GetValue(silos) ?? [];
            string[] ids = names is [] ? [FindId(file, null)] : [.. names.Select(name => FindId(file, name))];
            foreach (string id in ids) Console.Out.WriteLine(id);
            return ExitCode.Done;
        });
        return command;
    }

    /// <param name="silo">Null for the local service.</param>
    private static string FindId(string? file, string? silo)
    {
        using PeerIdentity identity = SiloIdentity.Find(file, silo);
        return identity.Id.ToString();
    }
}
