using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace OpSync.Hosting.Cluster;

/// <summary>The TLS key of a cluster's members, derived from <c>cluster.secret</c>.</summary>
internal static class DerivedTlsKey
{
    /// <summary>The HKDF label, which differs from those of the encryption key and the identities.</summary>
    private const string Label = "opsync member tls";

    private const int KeySize = 32;
    private const int FingerprintSize = 8;

    /// <summary>The certificate is valid at any time, so neither its age nor a wrong clock can break a cluster.</summary>
    private static readonly DateTimeOffset NotBefore = DateTimeOffset.UnixEpoch;

    private static readonly DateTimeOffset NotAfter = new(9999, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Returns a self-signed certificate. Each one is different, but those of one secret have the same key.</summary>
    public static X509Certificate2 CreateCertificate(string clusterSecret)
    {
        using ECDsa key = Derive(clusterSecret);
        CertificateRequest request = new("CN=OpSync cluster member", key, HashAlgorithmName.SHA256);
        return request.CreateSelfSigned(NotBefore, NotAfter);
    }

    /// <summary>Returns a short hash of the public key, which identifies the secret and admits nobody.</summary>
    public static string Fingerprint(string clusterSecret)
    {
        using ECDsa key = Derive(clusterSecret);
        return Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()), 0, FingerprintSize);
    }

    private static ECDsa Derive(string clusterSecret)
    {
        byte[] scalar = HKDF.DeriveKey(
            HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(clusterSecret), KeySize, info: Encoding.UTF8.GetBytes(Label));
        scalar[0] &= 0x7F;   // below the order of the curve
        ECDsa key = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = scalar });
        CryptographicOperations.ZeroMemory(scalar);
        return key;
    }
}
