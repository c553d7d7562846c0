using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Http;

namespace OpSync.Hosting.Cluster;

/// <summary>
/// Reports expiring certificates to the health monitor: this process's own and those of the servers that it calls.
/// </summary>
/// <param name="tls">The credentials of <c>cluster.tls</c>, or null. The derived key does not expire.</param>
internal sealed class CertificateExpiryReporter(
    ClusterTls? tls, CertificateExpiryTracker tracker, IGrainFactory grains,
    TimeProvider time, ILogger<CertificateExpiryReporter> log)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private static readonly string Own = $"cluster member {Environment.MachineName} ({Settings.ClusterTlsCertificate.Path})";

    /// <inheritdoc/>
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        Period, time, ReportAsync, e => LogMessages.CertificateReportFailed(log, e), stoppingToken);

    private async Task ReportAsync(CancellationToken stop)
    {
        if (tls is not null) tracker.Record(Own, tls.Certificate);
        ExpiringCertificate[] expiring = [.. tracker.Expiring.Select(static e => new ExpiringCertificate(e.Whose, e.Ends))];
        if (expiring.Length > 0) await grains.GetHealthMonitor().ReportCertificates(expiring).WaitAsync(stop);
    }
}
