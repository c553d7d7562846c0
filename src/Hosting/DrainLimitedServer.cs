using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace OpSync.Hosting;

/// <summary>An HTTP server that leaves most of the shutdown timeout to the silo in its process.</summary>
/// <remarks>
/// The server stops first, and would wait for a slow caller or a hung client until the timeout has expired. The silo then could
/// not store its in-flight blocks.
/// </remarks>
internal sealed class DrainLimitedServer(IServer server, TimeProvider time) : IServer
{
    /// <summary>Time that in-flight requests have to complete before their connections are closed.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(3);

    public IFeatureCollection Features => server.Features;

    /// <summary>Wraps the server that is registered.</summary>
    public static void AddTo(IServiceCollection services)
    {
        Type server = services.Last(static s => s.ServiceType == typeof(IServer)).ImplementationType!;
        services.AddSingleton(server);
        services.RemoveAll<IServer>();
        services.AddSingleton<IServer>(
            s => new DrainLimitedServer((IServer)s.GetRequiredService(server), s.GetRequiredService<TimeProvider>()));
    }

    public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull => server.StartAsync(application, cancellationToken);

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource drain = new(DrainTimeout, time);
        await using CancellationTokenRegistration link = cancellationToken.Register(drain.Cancel);
        await server.StopAsync(drain.Token);
    }

    public void Dispose()
    {
        // The container disposes the wrapped server.
    }
}
