using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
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
        SettingValues values = AmbientConfig.Read(file);
        bool isLocal = silo is null || silo == values.Get(Settings.ClusterSiloName);
        if (!isLocal) values.AddText(Settings.ClusterSiloName.Path, silo!, "SILO");
        string name = values.Get(Settings.ClusterSiloName) ?? Environment.MachineName;
        string keyFile = new ClusterConfigParser(values).KeyFile(Path.Combine(values.DataDir, IdentityFile.DefaultName), name);
        string? secret = values.Get(Settings.ClusterSecret);

        // Other errors, such as the unset variable of an API key, do not affect the identity.
        Setting[] needed =
            [Settings.DataDir, Settings.P2pKey, Settings.P2pKeyDir, Settings.ClusterSecret, Settings.ClusterSiloName];
        if (values.HasUnreadFile || values.Problems.Exists(p => needed.Any(s => s.Path == p.Path)))
            throw new UsageException(string.Join('\n', values.FormatErrors()));

        bool isDerived = DerivedIdentity.Applies(values, keyFile);
        if (!isDerived && !isLocal && !values.Has(Settings.P2pKeyDir))
        {
            throw new UsageException(
                $"The peer ID of '{silo}' is unknown here, because this configuration does not derive identities from "
                    + "cluster.secret. Run 'opsync key show' on that silo.");
        }

        using PeerIdentity identity = isDerived ? DerivedIdentity.Create(secret!, name) : IdentityFile.Load(keyFile);
        return identity.Id.ToString();
    }
}
