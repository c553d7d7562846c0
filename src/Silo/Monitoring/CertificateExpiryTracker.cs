using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;

namespace OpSync.Silo.Monitoring;

/// <summary>When the certificates run out that servers showed to this process, and its own.</summary>
/// <remarks>Thread-safe.</remarks>
public sealed class CertificateExpiryTracker(TimeProvider time)
{
    /// <summary>Time to renew one.</summary>
    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(30);

    /// <summary>A certificate is seen again with each connection, and none is kept for longer than some minutes.</summary>
    private static readonly TimeSpan EntryLifetime = TimeSpan.FromHours(1);

    /// <summary>One name may stand for several servers, each with its own certificate. The one that ends first counts until it
    /// was not seen for this long: a little longer than a connection is kept.</summary>
    private static readonly TimeSpan ReplacedAfter = TimeSpan.FromMinutes(6);

    /// <summary>Servers that are remembered.</summary>
    private const int ServersMax = 1_024;

    private readonly ConcurrentDictionary<string, (DateTimeOffset Begins, DateTimeOffset Ends, long At)> _seen =
        new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Those that run out soon or have, the first ones first. Those that live for weeks only are renewed by programs,
    /// mostly when a third of their time is left.</summary>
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

    /// <summary>A certificate was seen.</summary>
    /// <param name="subject">Host name of the server, or what the certificate is for.</param>
    public void Record(string subject, X509Certificate2 certificate)
    {
        if (_seen.Count >= ServersMax && !_seen.ContainsKey(subject)) return;
        (DateTimeOffset Begins, DateTimeOffset Ends, long At) seen =
            (certificate.NotBefore, certificate.NotAfter, time.GetTimestamp());
        _seen.AddOrUpdate(
            subject, seen, (_, known) => known.Ends < seen.Ends && time.GetElapsedTime(known.At) < ReplacedAfter ? known : seen);
    }
}
