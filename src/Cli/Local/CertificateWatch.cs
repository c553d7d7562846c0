using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Watching;
using OpSync.Silo.Watching;

namespace OpSync.Cli.Local;

/// <summary>Tells the service of certificates that run out: those of servers that this process calls, and its own.</summary>
/// <param name="tls">What this process shows to other members of its cluster; null if they talk without TLS.</param>
internal sealed class CertificateWatch(
    ClusterTls? tls, CertificateBook book, IGrainFactory grains, TimeProvider time, ILogger<CertificateWatch> log)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private static readonly string Own = $"cluster member {Environment.MachineName} ({TlsFiles.CertificateSetting})";

    /// <inheritdoc/>
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.EveryAsync(
        Period, time, LookAsync, e => LogMessages.CertificatesNotTold(log, e), stoppingToken);

    private async Task LookAsync(CancellationToken stop)
    {
        if (tls is not null) book.Note(Own, tls.Certificate);
        EndingCertificate[] ending = [.. book.Ending.Select(static e => new EndingCertificate(e.Whose, e.Ends))];
        if (ending.Length > 0) await grains.GetWatch().NoteCertificates(ending).WaitAsync(stop);
    }
}
