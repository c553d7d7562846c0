using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Streaming.Listing;

/// <summary>The open streams and downloads of this gateway. Thread-safe.</summary>
internal sealed class LocalStreamDirectory(
    IOptionsMonitor<GatewaySettings> settings, CallerMetrics metrics, TimeProvider time, ILogger<LocalStreamDirectory> log)
    : IStreamDirectory
{
    /// <summary>Streams of one token name that are logged per minute, so that short requests cannot flood the log.</summary>
    private const int LoggedMax = 64;

    private static readonly TimeSpan LogWindow = TimeSpan.FromMinutes(1);
    private static readonly string Host = Environment.MachineName;

    private readonly ConcurrentDictionary<string, (OpenStream Stream, bool IsLogged)> _open = [];
    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _logged = [];
    private long _loggedSince = time.GetTimestamp();

    /// <summary>The limit on open streams, which also counts downloads.</summary>
    public StreamSlots Slots { get; } = new(
        "streams", nameof(GatewayLimits.StreamsMax), () => settings.CurrentValue.Limits.Streams, metrics);

    /// <summary>Lists a stream whose caller has acquired one of the <see cref="Slots"/>. Disposal releases the slot.</summary>
    /// <param name="abort">Aborts the stream's connection.</param>
    public OpenStream Add(Caller caller, GatewayChain chain, ulong from, ulong? to, bool isDownload, Action abort)
    {
        DateTimeOffset now = time.GetUtcNow();
        StreamReport start = new()
        {
            Id = Guid.CreateVersion7(now).ToString("N"),
            Owner = caller.Name,
            ChainId = chain.ChainId,
            Chain = chain.Name,
            IsDownload = isDownload,
            Gateway = Host,
            Began = now,
            From = from,
            To = to,
            Next = from,
        };
        OpenStream stream = new(start, caller, metrics.Tokens.Of(caller.Name), abort, () => Close(start.Id), time);
        bool isLogged = TryCountLogLine(caller.Name);
        _open[start.Id] = (stream, isLogged);
        if (isLogged) Log.StreamOpened(log, start.Id, TokenUsage.LabelOf(caller.Name), chain.ChainId, from);
        return stream;
    }

    public StreamReport[] Describe() => [.. _open.Values.Select(static entry => entry.Stream.Describe())];

    public Task<StreamReport[]> ListAsync(StreamListQuery query) => Task.FromResult(query.Select(Describe()));

    /// <remarks>The slot is free immediately, although a caller that does not read gets its error only later.</remarks>
    public Task<StreamEndResult> EndAsync(string streamId)
    {
        if (!_open.TryRemove(streamId, out (OpenStream Stream, bool IsLogged) entry))
            return Task.FromResult(StreamEndResult.NotFound);
        entry.Stream.End();
        Slots.Leave(entry.Stream.Caller);
        StreamReport last = entry.Stream.Describe();
        Log.StreamEnded(log, streamId, TokenUsage.LabelOf(last.Owner), last.ChainId, last.Blocks);
        return Task.FromResult(StreamEndResult.Ended);
    }

    /// <returns>False if an administrator has ended the stream.</returns>
    private bool Close(string streamId)
    {
        if (!_open.TryRemove(streamId, out (OpenStream Stream, bool IsLogged) entry)) return false;
        Slots.Leave(entry.Stream.Caller);
        if (!entry.IsLogged) return true;
        StreamReport last = entry.Stream.Describe();
        Log.StreamClosed(log, streamId, TokenUsage.LabelOf(last.Owner), last.ChainId, last.Blocks, last.Bytes);
        return true;
    }

    private bool TryCountLogLine(string name)
    {
        lock (_lock)
        {
            if (time.GetElapsedTime(_loggedSince) >= LogWindow)
            {
                _logged.Clear();
                _loggedSince = time.GetTimestamp();
            }

            _logged[name] = _logged.GetValueOrDefault(name) + 1;
            return _logged[name] <= LoggedMax;
        }
    }
}
