using System.Text.Json;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc.Filters;

/// <summary>The open filters, each a cursor into a chain's new heads. Idle filters expire, as in execution clients.</summary>
/// <remarks>Thread-safe. Filters are local to this process, so multiple gateways require sticky sessions.</remarks>
internal sealed class FilterRegistry : IDisposable
{
    /// <summary>Idle time after which a filter expires, as in geth.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan SweepPeriod = TimeSpan.FromMinutes(1);

    private readonly HeadFeeds _feeds;
    private readonly TimeProvider _time;
    private readonly StreamSlots _slots;
    private readonly ITimer _sweeper;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Filter> _open = [];

    public FilterRegistry(HeadFeeds feeds, GatewaySettings settings, TimeProvider time, CallerMetrics metrics)
    {
        _feeds = feeds;
        _time = time;
        RpcLimits limits = settings.RpcLimits;
        _slots = new StreamSlots("filters", nameof(RpcLimits.FiltersMax), limits.FiltersMax, limits.CallerFiltersMax, metrics);
        _sweeper = time.CreateTimer(_ => Sweep(), null, SweepPeriod, SweepPeriod);
    }

    /// <summary>Clients match this exact message and create a new filter.</summary>
    public static RpcException NotFound() => RpcException.Server("filter not found");

    /// <param name="logs">The log source; null for a block filter.</param>
    /// <returns>The filter ID.</returns>
    public async Task<string> AddAsync(RpcCall call, LogTail? logs = null)
    {
        Caller caller = call.Caller.Id;
        if (_slots.TryEnter(caller) is not null) throw new RpcException(RpcError.Busy("open filters"));
        try
        {
            HeadFeed feed = await _feeds.EnterAsync(call.Chain);
            string id = SecretId.New();
            JsonElement query = call[0].ValueKind == JsonValueKind.Undefined ? default : call[0].Clone();
            Filter filter = new(call.Chain.ChainId, caller, feed, logs, query, _time) { UsedAt = _time.GetTimestamp() };
            lock (_lock) _open.Add(id, filter);
            return id;
        }
        catch
        {
            _slots.Leave(caller);
            throw;
        }
    }

    /// <summary>Returns a chain's filter by ID and resets its idle time, or returns null.</summary>
    public Filter? Find(ulong chainId, string id)
    {
        lock (_lock)
        {
            if (_open.GetValueOrDefault(id) is not { } filter || filter.ChainId != chainId) return null;
            filter.UsedAt = _time.GetTimestamp();
            return filter;
        }
    }

    public bool Remove(ulong chainId, string id)
    {
        Filter? filter;
        lock (_lock)
        {
            if (_open.GetValueOrDefault(id) is not { } found || found.ChainId != chainId) return false;
            _open.Remove(id);
            filter = found;
        }

        filter.Feed.Leave();
        _slots.Leave(filter.Caller);
        return true;   // not disposed: another call may still be reading from it
    }

    public void Dispose() => _sweeper.Dispose();

    private void Sweep()
    {
        (string Id, ulong ChainId)[] idle;
        lock (_lock)
        {
            idle = [.. _open.Where(o => _time.GetElapsedTime(o.Value.UsedAt) > IdleMax).Select(
                static o => (o.Key, o.Value.ChainId))];
        }

        foreach ((string id, ulong chainId) in idle) Remove(chainId, id);
    }
}
