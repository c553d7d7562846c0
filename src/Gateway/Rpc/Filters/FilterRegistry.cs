using System.Text.Json;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc.Filters;

/// <summary>The filters that callers have open: each is a place among the new heads of a chain. Who asks too seldom has to open a
/// new one, as with execution clients.</summary>
/// <remarks>Thread-safe. They live in this process: behind several gateways a caller has to stay with one.</remarks>
internal sealed class FilterRegistry : IDisposable
{
    /// <summary>A filter that nobody asks is closed after this time, as by geth.</summary>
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
        (_feeds, _time) = (feeds, time);
        RpcLimits limits = settings.RpcLimits;
        _slots = new StreamSlots("filters", nameof(RpcLimits.FiltersMax), limits.FiltersMax, limits.CallerFiltersMax, metrics);
        _sweeper = time.CreateTimer(_ => Sweep(), null, SweepPeriod, SweepPeriod);
    }

    /// <summary>Programs know this text, and open a new filter.</summary>
    public static RpcException NotFound() => RpcException.Server("filter not found");

    /// <param name="logs">What it gives the logs of; null for blocks.</param>
    /// <returns>Its id.</returns>
    public async Task<string> AddAsync(RpcCall call, LogTail? logs = null)
    {
        Caller caller = call.Caller.Id;
        if (_slots.TryEnter(caller) is not null) throw new RpcException(RpcError.Busy("filters are open"));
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

    /// <summary>The filter of a chain with an id, which counts as used now; null if there is none.</summary>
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
        return true;   // not disposed of: another call may be reading from it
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
