using System.Globalization;
using System.Net;
using OpSync.Hosting.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the cluster settings. Errors are recorded in the setting values.</summary>
internal sealed class ClusterConfigParser(SettingValues values)
{
    /// <summary>Width of the name columns in the cluster's tables.</summary>
    private const int NameLengthMax = 150;

    /// <summary>Public keys are derived from the secret, so anyone can test a guess offline.</summary>
    private const int SecretLengthMin = 32;

    private const string SecretAdvice = "Create one with 'openssl rand -hex 32', and give it to all silos and gateways.";

    /// <summary>Null if it is invalid, and for a gateway with <c>cluster.tls</c>.</summary>
    private string? _secret;

    /// <summary>The credentials of <c>cluster.tls</c>, or null if it is not set.</summary>
    public ClusterTls? Tls { get; private set; }

    public string Service => Name(Settings.ClusterService, values.Get(Settings.ClusterService));

    public SiloCluster Cluster(Role role)
    {
        string siloName = Name(Settings.ClusterSiloName, values.Get(Settings.ClusterSiloName) ?? Environment.MachineName);
        int siloPort = values.Get(Settings.ClusterSiloPort);
        int gatewayPort = values.Get(Settings.ClusterGatewayPort);
        if (siloPort == gatewayPort)
            values.AddError(Settings.ClusterGatewayPort, $"{gatewayPort} is already used by cluster.siloPort.");
        IPAddress? address = values.Get(Settings.ClusterAddress, ValueParser.OwnAddress);
        Tls = ReadTls();
        if (NeedsSecret(role)) _secret = ReadSecret();

        // Without either, an error is recorded, and these settings are never used.
        ClusterTls? tls = Tls ?? (_secret is null ? null : ClusterTls.Derive(_secret));
        return new SiloCluster
        {
            ClusterId = Name(Settings.ClusterId, values.Get(Settings.ClusterId)),
            ServiceId = Service,
            SiloName = siloName,
            Address = address,
            SiloPort = siloPort,
            GatewayPort = gatewayPort,
            FastFailover = values.Get(Settings.ClusterFastFailover),
            Tls = options => tls!.Configure(options),
        };
    }

    /// <summary>Returns the settings that all members must share, for the result of <see cref="Cluster"/>.</summary>
    public MemberSettings SharedSettings(Role role, SiloCluster cluster) => new(
        HasCertificates: Tls is not null, role == Role.Silo ? cluster.FastFailover : null,
        _secret is null ? null : DerivedTlsKey.Fingerprint(_secret));

    /// <summary>Members share one file, but a role need not be given the variable of a secret that it does not use.</summary>
    public void IgnoreUnusedSecrets(Role role)
    {
        if (role != Role.Silo) Ignore(Settings.ClusterPreviousSecret);
        if (!NeedsSecret(role)) Ignore(Settings.ClusterSecret);

        void Ignore(Setting setting)
        {
            if (values.IsUnresolved(setting)) values.Problems.RemoveAll(p => p.Path == setting.Path);
        }
    }

    /// <summary>
    /// Returns a silo's key file: the configured file, the file for its ordinal in the key directory, or the default in its data
    /// directory.
    /// </summary>
    public string KeyFile(string fallback, string siloName)
    {
        if (values.Get(Settings.P2pKeyDir) is not { } directory) return values.Get(Settings.P2pKey) ?? fallback;
        if (values.Has(Settings.P2pKey))
            values.AddError(Settings.P2pKeyDir, "cannot be combined with p2p.key. Set only one of them.");
        string digits = siloName[(siloName.LastIndexOf('-') + 1)..];
        if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int ordinal)
            || digits.Length == siloName.Length)
        {
            values.AddError(
                Settings.P2pKeyDir,
                $"The silo's name '{siloName}' must end in a dash and a number, as opsync-silo-0 does: "
                    + $"the number selects its key. Set cluster.siloName.");
        }

        return Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"opsync-silo-{ordinal}.key"));
    }

    public IPEndPoint HealthListen() =>
        values.Get(Settings.HealthListen, static t => SettingValues.TryEndPoint(t, out IPEndPoint? endpoint)
            ? endpoint : throw new UsageException($"'{t}' is not ADDRESS:PORT, for example 127.0.0.1:8646 or 0.0.0.0:8646."))
        ?? IPEndPoint.Parse(Settings.HealthListen.Default!);

    private bool NeedsSecret(Role role) => role == Role.Silo || (role == Role.Gateway && !TlsFiles.AllSettings.Any(values.Has));

    private string? ReadSecret()
    {
        string? secret = values.Get(Settings.ClusterSecret);
        if (secret is { Length: >= SecretLengthMin }) return secret;
        string problem = string.IsNullOrEmpty(secret)
            ? $"is required in a cluster. {SecretAdvice}"
            : $"must have at least {SecretLengthMin} characters, not {secret.Length}. {SecretAdvice} If the cluster has run with "
                + "the short one, move that to cluster.previousSecret, and keep the peer IDs with 'opsync key export'.";
        values.AddError(Settings.ClusterSecret, problem);
        return null;
    }

    private ClusterTls? ReadTls()
    {
        IReadOnlyList<Setting<string?>> settings = TlsFiles.AllSettings;
        if (!settings.Any(values.Has)) return null;
        Setting[] missing = [.. settings.Where(s => !values.Has(s))];
        foreach (Setting setting in missing)
            values.AddError(setting, "TLS between members needs all three: a certificate, its key, and the CA.");
        if (missing.Length > 0) return null;
        TlsFiles files = new(values.Get(settings[0])!, values.Get(settings[1])!, values.Get(settings[2])!);
        if (!ClusterTls.TryOpen(files, out ClusterTls? tls, out ConfigProblem? fault)) values.AddErrorAt(fault.Path, fault.Text);
        return tls;
    }

    private string Name(Setting setting, string name)
    {
        if (name.Length > NameLengthMax || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_'))
        {
            values.AddError(
                setting, $"'{name}' must have at most {NameLengthMax} letters, digits, dashes, dots and underscores.");
        }

        return name;
    }
}
