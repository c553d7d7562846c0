using System.Net.NetworkInformation;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Remote;

/// <summary>
/// Detects which role of a cluster runs on this machine. Silos and gateways share one configuration file, but each has only the
/// secrets of its role.
/// </summary>
internal static class LocalRoleDetector
{
    /// <summary>Returns <see cref="Role.Up"/>, which uses all settings, unless the port of exactly one role is open.</summary>
    public static Role Detect(SettingValues values)
    {
        if (!DescribesCluster(values)) return Role.Up;
        HashSet<int> ports = [.. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(static e => e.Port)];
        bool isSilo = ports.Contains(new ClusterConfigParser(values).HealthListen().Port);
        bool isGateway = LocalService.ListenEndpoints(values).Any(e => ports.Contains(e.Port));
        if (isSilo == isGateway) return Role.Up;
        return isSilo ? Role.Silo : Role.Gateway;
    }

    public static bool DescribesCluster(SettingValues values) => values.Has(Settings.Postgres)
        && (values.Has(Settings.HealthListen) || values.Has(Settings.P2pKeyDir) || values.Has(Settings.ClusterSecret));
}
