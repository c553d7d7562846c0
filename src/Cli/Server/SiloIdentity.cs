using OpSync.Cli.Arguments;
using OpSync.Hosting;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;

namespace OpSync.Cli.Server;

/// <summary>Finds the identity that a configuration gives the local service or a named silo, without starting it.</summary>
internal static class SiloIdentity
{
    /// <param name="file">The configuration file; null for the local one.</param>
    /// <param name="silo">Null for the local service.</param>
    /// <exception cref="UsageException">The configuration does not determine the identity.</exception>
    public static PeerIdentity Find(string? file, string? silo)
    {
        SettingValues values = AmbientConfig.Read(file);
        bool isLocal = silo is null || silo == values.Get(Settings.ClusterSiloName);
        if (!isLocal) values.AddText(Settings.ClusterSiloName.Path, silo!, "SILO");
        string name = values.Get(Settings.ClusterSiloName) ?? Environment.MachineName;
        string keyFile = new ClusterConfigParser(values).KeyFile(Path.Combine(values.DataDir, IdentityFile.DefaultName), name);

        // Any length, because the identities of a secret that is too short must be exported before it is replaced.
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
                    + "cluster.secret. Run the command on that silo.");
        }

        return isDerived ? DerivedIdentity.Create(secret!, name) : IdentityFile.Load(keyFile);
    }
}
