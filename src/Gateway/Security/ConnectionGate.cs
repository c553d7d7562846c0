using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>Closes connections beyond a limit, over all addresses that are listened on, counts them, and says so now and then. The
/// server's own limit is one of each address.</summary>
internal sealed class ConnectionGate(Func<int> max, CallerMetrics metrics, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan s_toldAgainAfter = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private int _open;
    private long? _toldAt;

    /// <summary>Has a connection served, or closed.</summary>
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
            Tell();
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    private void Tell()
    {
        lock (_lock)
        {
            if (_toldAt is { } at && time.GetElapsedTime(at) < s_toldAgainAfter) return;
            _toldAt = time.GetTimestamp();
        }

        Log.ConnectionsFull(log, max());
    }
}
