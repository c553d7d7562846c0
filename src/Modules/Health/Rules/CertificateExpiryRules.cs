using System.Globalization;
using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>Warns before certificates expire, because connections that use them then fail.</summary>
internal sealed class CertificateExpiryRules
{
    /// <summary>Each process reports every minute. A certificate that is no longer reported has been renewed.</summary>
    private static readonly TimeSpan ReportTtl = TimeSpan.FromMinutes(3);

    private const int Max = 64;

    private static readonly TimeSpan Urgent = TimeSpan.FromDays(2);

    private readonly Dictionary<string, (ExpiringCertificate Certificate, TimeSpan At)> _expiring = [];

    /// <param name="clock">Monotonic time.</param>
    public void Record(IEnumerable<ExpiringCertificate> certificates, TimeSpan clock)
    {
        foreach (ExpiringCertificate certificate in certificates)
        {
            if (_expiring.Count < Max || _expiring.ContainsKey(certificate.Subject))
                _expiring[certificate.Subject] = (certificate, clock);
        }
    }

    public IEnumerable<HealthFinding> Evaluate(DateTimeOffset now, TimeSpan clock)
    {
        foreach ((string subject, (_, TimeSpan at)) in _expiring)
        {
            if (clock - at > ReportTtl) _expiring.Remove(subject);
        }

        ExpiringCertificate[] expiring = [.. _expiring.Values.Select(static e => e.Certificate).OrderBy(static c => c.ExpiresAt)];
        if (expiring.Length == 0) return [];
        string list = string.Join("; ", expiring.Select(c => string.Create(
            CultureInfo.InvariantCulture,
            $"{c.Subject} {(c.ExpiresAt < now ? "expired" : "expires")} on {c.ExpiresAt.UtcDateTime:yyyy-MM-dd}")));
        return
        [
            new HealthFinding(
                Conditions.CertificateEnds,
                expiring.Length == 1 ? $"The certificate of {list}."
                    : $"{expiring.Length} certificates need renewal: {list}.")
            {
                IsUrgent = expiring[0].ExpiresAt - now < Urgent,
                GracePeriod = TimeSpan.Zero,
            },
        ];
    }
}
