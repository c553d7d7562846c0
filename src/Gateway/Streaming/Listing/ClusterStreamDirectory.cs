using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Streaming.Listing;

/// <summary>Shares this gateway's streams with the other gateways of a cluster, through the registry grain.</summary>
/// <remarks>Silos cannot call a gateway, so the response to each report names the streams to end.</remarks>
internal sealed class ClusterStreamDirectory(
    LocalStreamDirectory local, IGrainFactory grains, TimeProvider time, ILogger<ClusterStreamDirectory> log)
    : BackgroundService, IStreamDirectory
{
    private readonly Guid _process = Guid.NewGuid();
    private long _sequence;

    /// <summary>True while the registry may list a stream of this gateway.</summary>
    private bool _isListed;

    /// <summary>Replaces the local directory as the source of the API's list.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<ClusterStreamDirectory>();
        services.AddSingleton<IStreamDirectory>(static s => s.GetRequiredService<ClusterStreamDirectory>());
        services.AddHostedService(static s => s.GetRequiredService<ClusterStreamDirectory>());
    }

    public Task<StreamReport[]> ListAsync(StreamListQuery query) => grains.GetStreamRegistry().List(query);

    public Task<StreamEndResult> EndAsync(string streamId) => grains.GetStreamRegistry().End(streamId);

    /// <summary>Withdraws this gateway's streams, which would otherwise stay listed as stale.</summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        if (_isListed) await ((Task)TrySendAsync([], cancellationToken)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        GatewayStreams.Period, time, ReportAsync, e => Log.PartFailed(log, nameof(ClusterStreamDirectory), e), stoppingToken);

    private async Task ReportAsync(CancellationToken stop)
    {
        StreamReport[] streams = local.Describe();
        if (streams is [] && !_isListed) return;
        string[] ending = await TrySendAsync(streams, stop);
        foreach (string id in ending) await local.EndAsync(id);

        // An administrator's request is waiting for the confirmation.
        if (ending is not []) await TrySendAsync(local.Describe(), stop);
    }

    /// <returns>The streams to end; none if the call has failed, because the next response names them again.</returns>
    private async Task<string[]> TrySendAsync(StreamReport[] streams, CancellationToken stop)
    {
        _isListed = true;
        try
        {
            // A call to a lost silo must not delay the next report until Orleans' timeout.
            Task<string[]> call = grains.GetStreamRegistry().Report(new GatewayStreams(_process, ++_sequence, streams));
            call.Ignore();
            string[] ending = await call.WaitAsync(GatewayStreams.Period, time, stop);
            _isListed = streams is not [];
            return ending;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is ArgumentException)
        {
            // The outage monitor reports the cause. Orleans throws an ArgumentException while no known silo has the grain type.
            return [];
        }
    }
}
