using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>
/// Enforces the connection limit across all listen addresses, since Kestrel's own limit is per address. Excess connections are
/// closed, counted and periodically logged.
/// </summary>
internal sealed class ConnectionGate(Func<int> max, CallerMetrics metrics, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private int _open;
    private long? _loggedAt;

    /// <summary>Connection middleware that serves or closes each connection.</summary>
    public ConnectionDelegate Before(ConnectionDelegate next) => connection => RunAsync(next, connection);

    private async Task RunAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        try
        {
            if (Interlocked.Increment(ref _open) <= max())
            {
                await next(connection);
                return;
            }

            metrics.Refused(nameof(GatewayLimits.ConnectionsMax));
            connection.Abort();
            LogLimitReached();
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    private void LogLimitReached()
    {
        lock (_lock)
        {
            if (_loggedAt is { } at && time.GetElapsedTime(at) < LogInterval) return;
            _loggedAt = time.GetTimestamp();
        }

        Log.ConnectionsFull(log, max());
    }
}
