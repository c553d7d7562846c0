using System.Diagnostics;
using System.Text.Json;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>The behavior of a <see cref="StubEndpoint"/>.</summary>
internal sealed record EndpointProfile
{
    public TimeSpan RoundTrip { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Calls per second, beyond which single calls are rejected; null for no limit.</summary>
    public double? Quota { get; init; }

    /// <summary>
    /// Calls per second of an endpoint that queues requests, rejects none and also finishes abandoned ones; null for no limit.
    /// </summary>
    public double? Capacity { get; init; }

    public bool ServesRaw { get; init; }
}

/// <summary>An RPC endpoint for a <see cref="RepeatingChain"/>.</summary>
internal sealed class StubEndpoint : IAsyncDisposable
{
    private readonly EndpointProfile _profile;
    private readonly RpcEndpoint _server;
    private readonly Lock _lock = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly AsyncLocal<TimeSpan> _delay = new();   // of the current request
    private TimeSpan _busyUntil;
    private long _calls;
    private long _rawCalls;

    public StubEndpoint(RepeatingChain chain, EndpointProfile profile)
    {
        _profile = profile;
        _server = new RpcEndpoint(chain.ChainId, chain.FindBlock)
        {
            Head = RepeatingChain.Heights.Last,
            Header = chain.FindHeader,
            Receipts = chain.FindReceipts,
            RawBlock = profile.ServesRaw ? key => CountRaw(chain.FindRawBlock(key)) : null,
            RawReceipts = profile.ServesRaw ? key => CountRaw(chain.FindRawReceipts(key)) : null,
            Plan = profile.Quota is { } quota ? new ProviderPlan(quota, PlanRefusal.EachCall) : null,
            OnRequest = Enqueue,
            Delay = () => Task.Delay(_delay.Value),
        };
    }

    public Uri Url => _server.Url;

    /// <summary>Number of calls of any method, counting each call in a batch.</summary>
    public long Calls => Interlocked.Read(ref _calls);

    /// <summary>Number of those calls that a raw method has served.</summary>
    public long RawCalls => Interlocked.Read(ref _rawCalls);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private byte[]? CountRaw(byte[]? result)
    {
        Interlocked.Increment(ref _rawCalls);
        return result;
    }

    private void Enqueue(JsonElement request)
    {
        bool isBatch = request.ValueKind == JsonValueKind.Array;
        int calls = isBatch ? request.GetArrayLength() : 1;
        Interlocked.Add(ref _calls, calls);
        _delay.Value = _profile.RoundTrip;

        // A call without parameters, such as eth_chainId, reads no block.
        if (_profile.Capacity is not { } capacity || (!isBatch && request.GetProperty("params").GetArrayLength() == 0)) return;
        lock (_lock)
        {
            TimeSpan now = _clock.Elapsed;
            _busyUntil = (_busyUntil > now ? _busyUntil : now) + TimeSpan.FromSeconds(calls / capacity);
            _delay.Value += _busyUntil - now;
        }
    }
}
