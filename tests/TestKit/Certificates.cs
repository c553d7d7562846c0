using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Xunit;

namespace OpSync.TestKit;

/// <summary>A certificate authority that writes the cluster members' certificate to files and renews it.</summary>
internal sealed class Certificates : IDisposable
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly X509Certificate2 _authority;
    private readonly string _directory;

    /// <summary>Writes the first certificate.</summary>
    public Certificates(string directory)
    {
        _directory = Directory.CreateDirectory(directory).FullName;
        CertificateRequest request = new("CN=opsync test", _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        _authority = request.CreateSelfSigned(Now.AddDays(-1), Now.AddDays(1));
        File.WriteAllText(Authority, _authority.ExportCertificatePem());
        Renew();
    }

    /// <summary>Command-line arguments that make a member use these files.</summary>
    public string[] Arguments =>
        ["--cluster-tls-certificate", Certificate, "--cluster-tls-key", Key, "--cluster-tls-ca", Authority];

    /// <summary>The certificate currently in the files, with its key.</summary>
    public X509Certificate2 Current { get; private set; } = null!;

    /// <summary>The file with the authority's certificate.</summary>
    public string Authority => Path.Combine(_directory, "ca.crt");

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    private string Certificate => Path.Combine(_directory, "tls.crt");

    private string Key => Path.Combine(_directory, "tls.key");

    /// <summary>Writes a new certificate and key to the files.</summary>
    public void Renew()
    {
        Current?.Dispose();
        Current = Renew(_directory, TimeSpan.FromHours(12));
    }

    /// <summary>Writes a new certificate and its key to a directory.</summary>
    /// <param name="address">An address that the certificate names; null for none.</param>
    public X509Certificate2 Renew(string directory, TimeSpan validFor, IPAddress? address = null)
    {
        Directory.CreateDirectory(directory);
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=member", key, HashAlgorithmName.SHA256);
        if (address is not null)
        {
            SubjectAlternativeNameBuilder names = new();
            names.AddIpAddress(address);
            request.CertificateExtensions.Add(names.Build());
        }

        byte[] serial = RandomNumberGenerator.GetBytes(8);
        using X509Certificate2 signed = request.Create(_authority, Now.AddHours(-1), Now + validFor, serial);
        File.WriteAllText(Path.Combine(directory, "tls.key"), key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(Path.Combine(directory, "tls.crt"), signed.ExportCertificatePem());
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>Waits until a silo presents the current certificate.</summary>
    public Task UntilShownAtAsync(int port) => TestTime.UntilAsync(
        async () =>
        {
            try
            {
                return await ShownAtAsync(port);
            }
            catch (IOException e)
            {
                return e.Message;   // the silo ends a handshake that is too slow
            }
        },
        shown => shown == Current.SerialNumber);

    /// <summary>Connects to a silo as a member.</summary>
    /// <returns>The serial number of its certificate.</returns>
    public async Task<string> ShownAtAsync(int port)
    {
        using TcpClient connection = new("127.0.0.1", port);
        await using SslStream stream = new(connection.GetStream());
        await GreetAsync(stream, SslStreamCertificateContext.Create(Current, null, offline: true));
        using X509Certificate2 shown = new(stream.RemoteCertificate!);
        return shown.SerialNumber;
    }

    /// <summary>Starts TLS with the given client certificate and accepts any server certificate.</summary>
    public static Task GreetAsync(SslStream stream, SslStreamCertificateContext? own) => stream.AuthenticateAsClientAsync(
        new SslClientAuthenticationOptions
        {
            TargetHost = "anything",
            ClientCertificateContext = own,
            RemoteCertificateValidationCallback = static (_, _, _, _) => true,
        },
        TestContext.Current.CancellationToken);

    public void Dispose()
    {
        Current.Dispose();
        _authority.Dispose();
        _key.Dispose();
    }
}
