using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Grains;

namespace OpSync.Silo.Hosting;

/// <summary>
/// Wakes unfinished ranges when a silo joins or leaves. Otherwise the ranges of a lost silo would stay inactive until their next
/// call.
/// </summary>
/// <remarks>
/// Runs on every status change of a departing silo. During the first stages a chain may still be active on that silo, and calling
/// it there wakes nothing.
/// </remarks>
internal sealed class MembershipMonitor(
    IClusterMembershipService membership, ChainWakeUpService wakeUp, TimeProvider time, ILogger<MembershipMonitor> log)
    : BackgroundService
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private string _known = "";

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        RetryAfter, time, WatchAsync, e => SharedLog.Failed(log, nameof(MembershipMonitor), e), stoppingToken);

    private async Task WatchAsync(CancellationToken stop)
    {
        await foreach (ClusterMembershipSnapshot snapshot in membership.MembershipUpdates.WithCancellation(stop)
            .ConfigureAwait(false))
        {
            string now = string.Join(' ', snapshot.Members.Values.Where(m => m.Status >= SiloStatus.Active)
                .Select(m => $"{m.SiloAddress} {m.Status}").Order(StringComparer.Ordinal));
            if (now == _known) continue;
            _known = now;
            wakeUp.Begin();
        }
    }
}
