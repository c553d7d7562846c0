using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace OpSync.Storage.Postgres;

/// <summary>A private key with a self-signed certificate, which all silos and gateways of a database share.</summary>
/// <remarks>The stored format is a line with its version, followed by the certificate and the key in PEM form.</remarks>
public sealed class MemberKey
{
    private const string Header = "OpSync member key 1\n";

    /// <summary>The certificate is valid at any time, so neither its age nor a wrong clock can break a cluster.</summary>
    private static readonly DateTimeOffset NotBefore = DateTimeOffset.UnixEpoch;

    private static readonly DateTimeOffset NotAfter = new(9999, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly string _text;

    private MemberKey(string text) => _text = text;

    /// <summary>Returns the certificate with its private key.</summary>
    public X509Certificate2 CreateCertificate() => X509Certificate2.CreateFromPem(_text, _text);

    public bool IsSameAs(MemberKey? other) => _text == other?._text;

    internal static MemberKey Generate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=OpSync cluster member", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(NotBefore, NotAfter);
        return new MemberKey($"{Header}{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }

    internal static bool TryDecode(byte[] stored, [NotNullWhen(true)] out MemberKey? key)
    {
        key = null;
        MemberKey decoded = new(Encoding.UTF8.GetString(stored));
        if (!decoded._text.StartsWith(Header, StringComparison.Ordinal)) return false;
        try
        {
            decoded.CreateCertificate().Dispose();
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return false;
        }

        key = decoded;
        return true;
    }

    internal byte[] Encode() => Encoding.UTF8.GetBytes(_text);
}
