using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Hosting.Cluster;

/// <summary>Makes a starting silo or gateway wait for its database. A waiting silo serves its health probes.</summary>
/// <remarks>
/// As the host's last service, it releases the health port just before the host opens it. A waiting gateway opens no port,
/// because load balancers select gateways by <c>/healthz</c>.
/// </remarks>
internal sealed class DatabaseWaiter(ServiceConfig config, Action<string> notify) : IHostedService, IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private string? _problem;
    private WebApplication? _probes;

    /// <summary>Retries a step of the startup while the database is unavailable. Outside a cluster, it runs once.</summary>
    public async Task<T> RetryAsync<T>(Func<Task<T>> step, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await step();
            }
            catch (Exception e) when (config.Role != Role.Up && e is StoreUnavailableException or SocketException)
            {
                bool isSilo = config.Role == Role.Silo;
                if (isSilo && _probes is null)
                {
                    _probes = SiloHealthServer.CreateUnready(config, "waiting for the database or joining the cluster");
                    await _probes.StartAsync(cancellationToken);
                }

                string role = isSilo ? "silo" : "gateway";
                if (e.Message != _problem) notify($"The {role} is waiting for its database: {e.Message}");
                _problem = e.Message;
                await Task.Delay(RetryAfter, cancellationToken);
            }
        }
    }

    Task IHostedService.StartAsync(CancellationToken cancellationToken) => DisposeAsync().AsTask();

    Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _probes, null)?.DisposeAsync() ?? ValueTask.CompletedTask;
}
