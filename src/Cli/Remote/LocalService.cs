using System.Net;
using OpSync.Cli.Arguments;
using OpSync.Codec.Json;
using OpSync.Gateway;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Storage;

namespace OpSync.Cli.Remote;

/// <summary>The address and credentials of the locally configured service.</summary>
/// <param name="Secret">The JWT secret, if one is configured and readable.</param>
/// <param name="Identity">
/// The service's peer ID, or null if unknown. A different service on the same port rejects requests that carry it.
/// </param>
/// <param name="File">The configuration file, or null.</param>
internal sealed record LocalService(Uri Address, JwtSecret? Secret, string? Identity, string? File)
{
    /// <summary>Configuration path of the systemd service, so that commands work from any directory.</summary>
    private const string SystemFile = "/etc/opsync/opsync.json";

    /// <summary>The error if the configuration file is invalid, in which case the address is a guess. Otherwise null.</summary>
    public string? ConfigError { get; private init; }

    /// <summary>True if the configuration is that of a cluster, in which only the gateways serve the API.</summary>
    public bool IsCluster { get; private init; }

    /// <summary>
    /// Finds the local service. If the configuration is invalid, uses the readable part and leaves error reporting to the
    /// service.
    /// </summary>
    public static LocalService Find()
    {
        string? system = !AmbientConfig.HasFile && System.IO.File.Exists(SystemFile) ? SystemFile : null;
        SettingValues values = AmbientConfig.Read(system);
        if (values.ConfigFile is null && RestoredConfig.Find(values.DataDir) is { } restored && WasLoaded(restored, values))
            values = AmbientConfig.Read(restored);
        return Of(values);
    }

    public static LocalService Of(SettingValues values)
    {
        JwtSecret? secret = null;
        if (values.Get(Settings.HttpJwtSecret) is { } file) TextFile.TryReadSecret(file, out secret, out _);
        string? config = values.ConfigFile;
        return new LocalService(
            new Uri($"http://{ListenEndpoints(values)[0]}"), secret, config is null ? null : FindIdentity(values), config)
        {
            IsCluster = LocalRoleDetector.DescribesCluster(values),

            // A file that only the service user may read is not a configuration error.
            ConfigError = values.HasUnreadFile && TextFile.TryRead(config!, out _, out _) ? values.Problems[0].ToString() : null,
        };
    }

    /// <summary>Returns the endpoints at which local callers can reach the configured gateway.</summary>
    public static IReadOnlyList<IPEndPoint> ListenEndpoints(SettingValues values)
    {
        List<IPEndPoint> endpoints = [];
        foreach (string text in values.Get(Settings.HttpListen))
        {
            if (SettingValues.TryEndPoint(text, out IPEndPoint? endpoint) && endpoint.Port > 0)
                endpoints.Add(Reachable(endpoint));
        }

        return endpoints.Count > 0 ? endpoints : [new IPEndPoint(IPAddress.Loopback, GatewaySettings.DefaultPort)];
    }

    /// <summary>Maps a wildcard listen address to loopback.</summary>
    public static IPEndPoint Reachable(IPEndPoint endpoint)
    {
        if (endpoint.Address.Equals(IPAddress.Any)) return new IPEndPoint(IPAddress.Loopback, endpoint.Port);
        return endpoint.Address.Equals(IPAddress.IPv6Any) ? new IPEndPoint(IPAddress.IPv6Loopback, endpoint.Port) : endpoint;
    }

    /// <summary>True if the service last started with this configuration file.</summary>
    private static bool WasLoaded(string file, SettingValues values)
    {
        try
        {
            return DataPaths.Read(values.DataDir).ConfigFile == file;
        }
        catch (UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static string? FindIdentity(SettingValues values)
    {
        string file = values.Get(Settings.P2pKey) ?? Path.Combine(values.DataDir, IdentityFile.DefaultName);
        if (values.Has(Settings.Postgres) || !System.IO.File.Exists(file)) return null;
        try
        {
            using PeerIdentity identity = IdentityFile.Load(file);
            return identity.Id.ToString();
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            return null;   // readable only by the service user
        }
    }
}
