using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;
using Orleans.Connections.Security;

namespace OpSync.Hosting.Cluster;

/// <summary>Mutual TLS credentials for connections between the silos and gateways of a cluster.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ClusterTls
{
    /// <summary>
    /// Target host name, which Orleans requires. It is not validated: a silo's address can change on each start, and any holder
    /// of a cluster certificate is a member.
    /// </summary>
    private const string Name = "opsync";

    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private const string Ed25519 = "1.3.101.112";
    private const string Ed448 = "1.3.101.113";

    /// <summary>
    /// The ALPN protocol. A handshake without a common one fails, which separates members of different contracts even if they
    /// trust each other's certificates. Gateways have no membership row that could do this.
    /// </summary>
    private static readonly SslApplicationProtocol Protocol = new($"opsync/{PostgresMembers.Contract}");

    /// <summary>The only public key that is accepted; null to accept what the CA has signed.</summary>
    private readonly byte[]? _pinnedKey;

    private volatile Identity _current;

    private ClusterTls(Identity first, byte[]? pinnedKey = null)
    {
        _current = first;
        _pinnedKey = pinnedKey;
    }

    /// <summary>The certificate in use.</summary>
    public X509Certificate2 Certificate => _current.Context.TargetCertificate;

    /// <param name="fault">The setting with the invalid file, and the error.</param>
    public static bool TryOpen(
        TlsFiles files, [NotNullWhen(true)] out ClusterTls? tls, [NotNullWhen(false)] out ConfigProblem? fault)
    {
        tls = TryRead(files, out Identity? identity, out fault) ? new ClusterTls(identity) : null;
        return tls is not null;
    }

    /// <summary>Returns credentials that accept only the holders of the same <c>cluster.secret</c>.</summary>
    public static ClusterTls Derive(string clusterSecret)
    {
        X509Certificate2 own = DerivedTlsKey.CreateCertificate(clusterSecret);
        Identity identity = new(SslStreamCertificateContext.Create(own, null, offline: true), CreatePolicy([own]));
        return new ClusterTls(identity, own.PublicKey.ExportSubjectPublicKeyInfo());
    }

    /// <summary>Requires a certificate from both ends of each connection.</summary>
    public void Configure(TlsOptions options)
    {
        options.LocalCertificate = Certificate;
        options.RemoteCertificateMode = options.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
        options.SslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13;
        options.RemoteCertificateValidation = (certificate, _, errors) => IsMember(certificate, errors);
        options.OnAuthenticateAsServer = (_, connection) =>
        {
            Identity own = _current;
            var server = (SslServerAuthenticationOptions)connection.SslServerAuthenticationOptions;
            server.ServerCertificate = null;
            server.ServerCertificateSelectionCallback = null;
            server.ServerCertificateContext = own.Context;
            server.CertificateChainPolicy = own.Policy.Clone();
            server.ApplicationProtocols = [Protocol];
        };
        options.OnAuthenticateAsClient = (_, connection) =>
        {
            Identity own = _current;
            var client = (SslClientAuthenticationOptions)connection.SslClientAuthenticationOptions;
            client.TargetHost = Name;
            client.ClientCertificates = null;
            client.LocalCertificateSelectionCallback = null;
            client.ClientCertificateContext = own.Context;
            client.CertificateChainPolicy = own.Policy.Clone();
            client.ApplicationProtocols = [Protocol];
        };
    }

    /// <summary>Uses the renewed credentials for new connections. Open connections are unaffected.</summary>
    public void Update(ClusterTls renewed) => _current = renewed._current;

    /// <summary>The handshake has proved that the other end has the certificate's private key.</summary>
    private bool IsMember(X509Certificate2 certificate, SslPolicyErrors errors) => _pinnedKey is null
        ? (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None
        : certificate.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(_pinnedKey);

    private static bool TryRead(
        TlsFiles files, [NotNullWhen(true)] out Identity? identity, [NotNullWhen(false)] out ConfigProblem? fault)
    {
        identity = null;
        if (!TryReadCertificates(
                Settings.ClusterTlsCa.Path, files.Authority, out _, out X509Certificate2Collection? authorities, out fault)
            || !TryReadCertificates(
                Settings.ClusterTlsCertificate.Path, files.Certificate, out string? text, out X509Certificate2Collection? chain,
                out fault)
            || !TryReadText(Settings.ClusterTlsKey.Path, files.Key, out string? key, out fault))
        {
            return false;
        }

        X509Certificate2 own;
        try
        {
            own = X509Certificate2.CreateFromPem(text, key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            string what = chain[0].PublicKey.Oid.Value is Ed25519 or Ed448
                ? $"{files.Certificate} has an Ed25519 or Ed448 key, which .NET cannot use for TLS. Use ECDSA or RSA."
                : $"{files.Key} does not hold the key of {files.Certificate}, in PEM form and without a password.";
            fault = new ConfigProblem(Settings.ClusterTlsKey.Path, "", what);
            return false;
        }

        X509ChainPolicy policy = CreatePolicy(authorities);
        policy.ExtraStore.AddRange(chain);
        if (FindFault(own, policy, files) is { } problem)
        {
            fault = new ConfigProblem(Settings.ClusterTlsCertificate.Path, "", problem);
            return false;
        }

        chain.RemoveAt(0);
        identity = new Identity(SslStreamCertificateContext.Create(own, chain, offline: true), policy);
        return true;
    }

    private static X509ChainPolicy CreatePolicy(X509Certificate2Collection authorities)
    {
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,   // an untrusted certificate can reference any URL
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    private static string? FindFault(X509Certificate2 own, X509ChainPolicy policy, TlsFiles files)
    {
        DateTime now = TimeProvider.System.GetUtcNow().UtcDateTime;
        string first = Text(own.NotBefore);
        string last = Text(own.NotAfter);
        if (own.NotAfter.ToUniversalTime() < now) return $"{files.Certificate} expired at {last}. Renew it.";
        if (own.NotBefore.ToUniversalTime() > now) return $"{files.Certificate} is not valid before {first}.";
        if (own.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault() is { } uses
            && new[] { ServerUse, ClientUse }.Except(uses.EnhancedKeyUsages.Cast<Oid>().Select(static o => o.Value)).Any())
        {
            return $"{files.Certificate} must be for servers and for clients (serverAuth and clientAuth): each member is both.";
        }

        using X509Chain chain = new() { ChainPolicy = policy.Clone() };
        if (chain.Build(own)) return null;
        string reasons = string.Join(", ", chain.ChainStatus.Select(static s => s.StatusInformation.Trim().TrimEnd('.')));
        return $"{files.Certificate} is not signed by a certificate in {files.Authority}: {reasons}.";
    }

    private static string Text(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static bool TryReadCertificates(
        string setting, string file, [NotNullWhen(true)] out string? text,
        [NotNullWhen(true)] out X509Certificate2Collection? certificates, [NotNullWhen(false)] out ConfigProblem? fault)
    {
        certificates = null;
        if (!TryReadText(setting, file, out text, out fault)) return false;
        certificates = [];
        try
        {
            certificates.ImportFromPem(text);
        }
        catch (CryptographicException)
        {
            certificates.Clear();
        }

        if (certificates.Count > 0) return true;
        fault = new ConfigProblem(setting, "", $"{file} holds no certificate in PEM form (-----BEGIN CERTIFICATE-----).");
        return false;
    }

    private static bool TryReadText(
        string setting, string file, [NotNullWhen(true)] out string? text, [NotNullWhen(false)] out ConfigProblem? fault)
    {
        bool isRead = TextFile.TryRead(file, out ReadOnlyMemory<byte> bytes, out string? error);
        text = isRead ? Encoding.UTF8.GetString(bytes.Span) : null;
        fault = isRead ? null : new ConfigProblem(setting, "", $"{file} {error}.");
        return isRead;
    }

    /// <summary>A member's certificate and its trust policy.</summary>
    private sealed record Identity(SslStreamCertificateContext Context, X509ChainPolicy Policy);
}

/// <summary>Paths of a member's certificate, its private key, and the cluster's CA certificates.</summary>
internal sealed record TlsFiles(string Certificate, string Key, string Authority)
{
    /// <summary>The settings of all three.</summary>
    public static IReadOnlyList<Setting<string?>> AllSettings { get; } =
        [Settings.ClusterTlsCertificate, Settings.ClusterTlsKey, Settings.ClusterTlsCa];
}
