using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace OpSync.Hosting.Cluster;

/// <summary>Logs the callers whose TLS handshake with a silo fails. Orleans logs those only at the debug level.</summary>
/// <remarks>For a gateway of an older version, which has no membership row, this is the only trace on the silo.</remarks>
internal sealed class RejectedMemberLog(TimeProvider time, ILogger<RejectedMemberLog> log)
{
    /// <summary>A rejected member retries every second.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private long? _loggedAt;

    /// <summary>Call this before Orleans is added, so that the middleware encloses that of TLS.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<RejectedMemberLog>();
        services.AddOptions<SiloConnectionOptions>().Configure<RejectedMemberLog>(static (options, rejected) =>
        {
            options.ConfigureSiloInboundConnection(rejected.Observe);
            options.ConfigureGatewayInboundConnection(rejected.Observe);
        });
    }

    private void Observe(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        string? address = connection.RemoteEndPoint?.ToString();
        await next(connection);
        if (connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate is null && IsDue())
            LogMessages.MemberRejected(log, address);
    });

    private bool IsDue()
    {
        lock (_lock)
        {
            if (_loggedAt is { } at && time.GetElapsedTime(at) < Interval) return false;
            _loggedAt = time.GetTimestamp();
            return true;
        }
    }
}
