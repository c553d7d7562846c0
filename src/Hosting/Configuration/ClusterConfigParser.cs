using System.Globalization;
using System.Net;
using OpSync.Hosting.Cluster;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the cluster settings. Errors are recorded in the setting values.</summary>
internal sealed class ClusterConfigParser(SettingValues values)
{
    /// <summary>Width of the name columns in the cluster's tables.</summary>
    private const int NameLengthMax = 150;

    /// <summary>TLS credentials for connections between cluster members, or null if TLS is disabled.</summary>
    public ClusterTls? Tls { get; private set; }

    public string Service => Name("cluster.service");

    public SiloCluster Cluster(Role role)
    {
        string siloName = Name("cluster.siloName", Environment.MachineName);
        int siloPort = values.Integer("cluster.siloPort");
        int gatewayPort = values.Integer("cluster.gatewayPort");
        if (siloPort == gatewayPort)
            values.AddError("cluster.gatewayPort", $"{gatewayPort} is already used by cluster.siloPort.");
        IPAddress? address = Address();
        Tls = ReadTls();
        if (role == Role.Silo && !values.Has(TlsFiles.CertificateSetting) && (address is null || !IPAddress.IsLoopback(address)))
        {
            values.Warnings.Add(new ConfigProblem(TlsFiles.CertificateSetting, "",
                $"Ports {siloPort} and {gatewayPort} of this silo allow full access without a token. "
                + "Restrict them to silos and gateways, or configure TLS certificates."));
        }

        return new SiloCluster
        {
            ClusterId = Name("cluster.id"),
            ServiceId = Service,
            SiloName = siloName,
            Address = address,
            SiloPort = siloPort,
            GatewayPort = gatewayPort,
            FastFailover = values.Switch("cluster.fastFailover"),
            Tls = Tls is { } tls ? tls.Configure : null,
        };
    }

    /// <summary>
    /// Returns a silo's key file: the configured file, the file for its ordinal in the key directory, or the default in its data
    /// directory.
    /// </summary>
    public string KeyFile(string fallback, string siloName)
    {
        if (values.Text("p2p.keyDir") is not { } directory) return values.Text("p2p.key") ?? fallback;
        if (values.Has("p2p.key")) values.AddError("p2p.keyDir", "cannot be combined with p2p.key. Set only one of them.");
        string digits = siloName[(siloName.LastIndexOf('-') + 1)..];
        if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int ordinal)
            || digits.Length == siloName.Length)
        {
            values.AddError(
                "p2p.keyDir",
                $"The silo's name '{siloName}' must end in a dash and a number, as opsync-silo-0 does: "
                    + $"the number selects its key. Set cluster.siloName.");
        }

        return Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"opsync-silo-{ordinal}.key"));
    }

    public IPEndPoint HealthListen() =>
        values.One("health.listen", static t => SettingValues.TryEndPoint(t, out IPEndPoint? endpoint)
            ? endpoint : throw new UsageException($"'{t}' is not ADDRESS:PORT, for example 127.0.0.1:8646 or 0.0.0.0:8646."))
        ?? IPEndPoint.Parse(SettingTable.Get("health.listen").Default!);

    private ClusterTls? ReadTls()
    {
        IReadOnlyList<string> settings = TlsFiles.Settings;
        if (!settings.Any(values.Has)) return null;
        string[] missing = [.. settings.Where(s => values.Text(s) is null)];
        foreach (string setting in missing)
            values.AddError(setting, "TLS between members needs all three: a certificate, its key, and the CA.");
        if (missing.Length > 0) return null;
        TlsFiles files = new(values.Text(settings[0])!, values.Text(settings[1])!, values.Text(settings[2])!);
        if (!ClusterTls.TryOpen(files, out ClusterTls? tls, out ConfigProblem? fault)) values.AddError(fault.Path, fault.Text);
        return tls;
    }

    private string Name(string path, string? fallback = null)
    {
        string name = values.Text(path) ?? fallback ?? values.TextOrDefault(path);
        if (name.Length > NameLengthMax || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_'))
        {
            values.AddError(path, $"'{name}' must have at most {NameLengthMax} letters, digits, dashes, dots and underscores.");
        }

        return name;
    }

    private IPAddress? Address() => values.One("cluster.address", static t =>
        IPAddress.TryParse(t, out IPAddress? address) && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any)
            ? address : throw new UsageException($"'{t}' is not an IP address that others can reach."));
}
