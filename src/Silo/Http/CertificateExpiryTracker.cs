using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;

namespace OpSync.Silo.Http;

/// <summary>Tracks the expiry of this process's own certificates and of those that servers present to it.</summary>
/// <remarks>Thread-safe.</remarks>
public sealed class CertificateExpiryTracker(TimeProvider time)
{
    /// <summary>How long before expiry a certificate is reported.</summary>
    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(30);

    /// <summary>
    /// How long an entry stays relevant. Each new connection refreshes it, and connections last only a few minutes.
    /// </summary>
    private static readonly TimeSpan EntryLifetime = TimeSpan.FromHours(1);

    /// <summary>
    /// One host name may have several servers with different certificates. The one that expires first is tracked until it has not
    /// been seen for this long, slightly more than a connection's lifetime.
    /// </summary>
    private static readonly TimeSpan ReplacedAfter = TimeSpan.FromMinutes(6);

    /// <summary>Maximum number of servers tracked.</summary>
    private const int ServersMax = 1_024;

    private readonly ConcurrentDictionary<string, (DateTimeOffset Begins, DateTimeOffset Ends, long At)> _seen =
        new(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Certificates that have expired or expire soon, earliest first. Short-lived certificates have a shorter threshold, because
    /// they are usually renewed automatically when a third of their lifetime is left.
    /// </summary>
    public IReadOnlyList<(string Whose, DateTimeOffset Ends)> Expiring
    {
        get
        {
            DateTimeOffset now = time.GetUtcNow();
            return
            [
                .. _seen.Where(s => time.GetElapsedTime(s.Value.At) < EntryLifetime
                        && s.Value.Ends - now < WarnBeforeFor(s.Value.Ends - s.Value.Begins))
                    .Select(static s => (s.Key, s.Value.Ends)).OrderBy(static s => s.Ends),
            ];

            static TimeSpan WarnBeforeFor(TimeSpan life) => life / 4 < WarnBefore ? life / 4 : WarnBefore;
        }
    }

    /// <summary>Records a certificate.</summary>
    /// <param name="subject">The server's host name, or the certificate's purpose.</param>
    public void Record(string subject, X509Certificate2 certificate)
    {
        if (_seen.Count >= ServersMax && !_seen.ContainsKey(subject)) return;
        (DateTimeOffset Begins, DateTimeOffset Ends, long At) seen =
            (certificate.NotBefore, certificate.NotAfter, time.GetTimestamp());
        _seen.AddOrUpdate(
            subject, seen, (_, known) => known.Ends < seen.Ends && time.GetElapsedTime(known.At) < ReplacedAfter ? known : seen);
    }
}
