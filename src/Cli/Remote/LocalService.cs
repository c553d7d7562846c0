using System.Net;
using OpSync.Cli.Arguments;
using OpSync.Codec.Json;
using OpSync.Gateway;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;

namespace OpSync.Cli.Remote;

/// <summary>The service that is configured where a command runs: where it answers, and how to get in.</summary>
/// <param name="Secret">Opens it, if the configuration names a JWT secret that can be read here.</param>
/// <param name="Identity">Its peer id; null where that is not known. Another service that holds its port refuses it.</param>
/// <param name="File">Its configuration file; null if there is none.</param>
internal sealed record LocalService(Uri Address, JwtSecret? Secret, string? Identity, string? File)
{
    /// <summary>Where a service that systemd runs has its configuration. Its commands run anywhere.</summary>
    private const string SystemFile = "/etc/opsync/opsync.json";

    /// <summary>Why the file tells nothing, so that the address is a guess; null if it can be read.</summary>
    public string? ConfigError { get; private init; }

    /// <summary>Of a configuration that has mistakes, what can be read counts: to explain it is the service's affair.</summary>
    public static LocalService Find()
    {
        string? system = !AmbientConfig.HasFile && System.IO.File.Exists(SystemFile) ? SystemFile : null;
        return Of(AmbientConfig.Read(system));
    }

    public static LocalService Of(SettingValues values)
    {
        JwtSecret? secret = null;
        if (values.Text("http.jwtSecret") is { } file) TextFile.TryReadSecret(file, out secret, out _);
        string? config = values.ConfigFile;
        return new LocalService(new Uri($"http://{ListenEndpoints(values)[0]}"), secret, config is null ? null : FindIdentity(values), config)
        {
            // A file that only the user of the service may read has no mistake.
            ConfigError = values.HasUnreadFile && TextFile.TryRead(config!, out _, out _) ? values.Problems[0].ToString() : null,
        };
    }

    /// <summary>Where the gateway of a configuration answers callers of this machine.</summary>
    public static IReadOnlyList<IPEndPoint> ListenEndpoints(SettingValues values)
    {
        List<IPEndPoint> endpoints = [];
        foreach (string text in values.List("http.listen"))
        {
            if (SettingValues.TryEndPoint(text, out IPEndPoint? endpoint) && endpoint.Port > 0) endpoints.Add(Reachable(endpoint));
        }

        return endpoints.Count > 0 ? endpoints : [new IPEndPoint(IPAddress.Loopback, GatewaySettings.DefaultPort)];
    }

    /// <summary>Who listens at every address also does so at that of the machine itself.</summary>
    public static IPEndPoint Reachable(IPEndPoint endpoint) =>
        endpoint.Address.Equals(IPAddress.Any) ? new IPEndPoint(IPAddress.Loopback, endpoint.Port)
            : endpoint.Address.Equals(IPAddress.IPv6Any) ? new IPEndPoint(IPAddress.IPv6Loopback, endpoint.Port) : endpoint;

    private static string? FindIdentity(SettingValues values)
    {
        string file = values.Text("p2p.key") ?? Path.Combine(values.DataDir, IdentityFile.DefaultName);
        if (values.Has("postgres") || !System.IO.File.Exists(file)) return null;
        try
        {
            using PeerIdentity identity = IdentityFile.Load(file);
            return identity.Id.ToString();
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            return null;   // it belongs to the user of the service
        }
    }
}
