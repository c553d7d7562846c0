using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace OpSync.Silo.Http;

/// <summary>A server certificate failed validation. The message is written for operators.</summary>
internal sealed class CertificateValidationException(string text) : AuthenticationException(text)
{
    /// <summary>Returns the validation error, or null if the certificate is valid.</summary>
    /// <param name="certificate">The certificate that the server presented.</param>
    /// <param name="errors">The policy errors that .NET found.</param>
    public static CertificateValidationException? Find(
        X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, DateTimeOffset now)
    {
        if (errors == SslPolicyErrors.None) return null;
        if (certificate is null) return new CertificateValidationException("the server presented no certificate");
        if (certificate.NotAfter < now)
        {
            return new CertificateValidationException(
                $"the server certificate expired on {Text(certificate.NotAfter)}: renew it");
        }

        if (certificate.NotBefore > now)
        {
            return new CertificateValidationException(
                $"the server certificate is not valid before {Text(certificate.NotBefore)}: check this machine's clock");
        }

        if (chain?.ChainElements.FirstOrDefault(e => e.Certificate.NotAfter < now) is { } old)
        {
            return new CertificateValidationException(
                $"an issuer certificate of the server expired on {Text(old.Certificate.NotAfter)}");
        }

        return new CertificateValidationException(
            errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? "the server certificate does not match the host name"
                : "the server certificate is signed by an untrusted authority");
    }

    private static string Text(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
