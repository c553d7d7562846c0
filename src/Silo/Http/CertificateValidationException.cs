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
        if (certificate is null) return new CertificateValidationException("it shows no certificate");
        if (certificate.NotAfter < now)
            return new CertificateValidationException($"its certificate expired on {Text(certificate.NotAfter)}: renew it");
        if (certificate.NotBefore > now)
        {
            return new CertificateValidationException(
                $"its certificate is valid only from {Text(certificate.NotBefore)} on: is the clock of this machine right?");
        }

        if (chain?.ChainElements.FirstOrDefault(e => e.Certificate.NotAfter < now) is { } old)
        {
            return new CertificateValidationException(
                $"the certificate that its own is signed with expired on {Text(old.Certificate.NotAfter)}");
        }

        return new CertificateValidationException(
            errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? "its certificate is for another name"
                : "its certificate is signed by nobody whom this machine trusts");
    }

    private static string Text(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
