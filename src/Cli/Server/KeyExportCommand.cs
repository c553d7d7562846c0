using System.CommandLine;
using System.Text;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;

namespace OpSync.Cli.Server;

/// <summary><c>opsync key export</c>: turns a silo's derived identity into a key file, which outlives its secret.</summary>
internal static class KeyExportCommand
{
    public static Command Create()
    {
        Argument<string> silo = new("SILO") { Description = "Name of the silo" };
        Option<string?> target = Flag.Of<string?>(
            "--out", "FILE", "File to write; an existing file is never overwritten (default: stdout)");
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file of the silos (default: the local opsync.json)");
        Command command = new("export", "Write a silo's private key, so that it keeps its peer ID when cluster.secret changes.")
        {
            silo, target, config,
        };
        command.SetAction(parsed =>
        {
            string? path = parsed.GetValue(target);
            if (path is "") throw new UsageException("--out is empty. Specify a file, or omit the option.");
            if (Path.Exists(path)) throw new UsageException($"'{path}' exists already; a key is never overwritten.");
            using PeerIdentity identity = SiloIdentity.Find(parsed.GetValue(config), parsed.GetValue(silo));
            if (path is null)
            {
                Console.Out.Write(Encoding.ASCII.GetString(identity.ExportKeyFile()));
                return ExitCode.Done;
            }

            IdentityFile.Save(path, identity);
            Console.Out.WriteLine(identity.Id.ToString());
            return ExitCode.Done;
        });
        return command;
    }
}
