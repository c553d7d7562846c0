using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Configuration;
using Orleans.Statistics;

namespace OpSync.Silo.Hosting;

/// <summary>Configures a single-silo cluster that opens no port. Its address is only an identifier.</summary>
/// <remarks>Orleans measures load for placement, and stalls to evaluate missed probes. A single silo needs neither.</remarks>
internal static class StandaloneOrleans
{
    public static void Configure(ISiloBuilder silo)
    {
        silo.UseLocalhostClustering(siloPort: 1, gatewayPort: 0, serviceId: "opsync", clusterId: "opsync");
        NullConnectionListener.Replace(silo.Services);

        // Zero disables the publication of the load.
        silo.Configure<DeploymentLoadPublisherOptions>(static o => o.DeploymentLoadPublisherRefreshTime = TimeSpan.Zero);
        silo.Services.RemoveAll<IEnvironmentStatisticsProvider>().AddSingleton<IEnvironmentStatisticsProvider, NoStatistics>();
        silo.Services.AddKeyedSingleton<TimeProvider>(
            TimeProviderNames.Membership, static (s, _) => new MembershipTime(s.GetRequiredService<TimeProvider>()));
    }

    /// <summary>The default provider has its own thread, which collects all of the runtime's counters every second.</summary>
    private sealed class NoStatistics : IEnvironmentStatisticsProvider
    {
        public EnvironmentStatistics GetEnvironmentStatistics() => default;
    }

    /// <summary>Never starts the timer that samples the thread pool 10 times per second. Orleans has no option for it.</summary>
    private sealed class MembershipTime(TimeProvider time) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            state?.GetType().Name == "ThreadPoolStallDetector"
                ? time.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan)
                : time.CreateTimer(callback, state, dueTime, period);
    }
}
