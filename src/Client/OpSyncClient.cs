using System.Net.Http.Headers;
using System.Runtime.CompilerServices;

namespace OpSync.Client;

/// <summary>Streams verified blocks from an OpSync gateway. Any number of streams can share one client.</summary>
public sealed class OpSyncClient : IDisposable
{
    private const string UnknownParent = "unknown-parent";

    /// <summary>A failing gateway may send progress before each error, so only a lasting connection ends an outage.</summary>
    private static readonly TimeSpan StableConnectionAge = TimeSpan.FromSeconds(10);

    private readonly HttpClient _http;
    private readonly Uri _gateway;
    private readonly bool _ownsHttp;

    /// <summary>Creates a client with its own connections.</summary>
    /// <param name="gateway">The gateway's URL, such as <c>http://127.0.0.1:8645</c>.</param>
    /// <param name="token">A bearer token with the scope <c>stream</c>, if the gateway requires one.</param>
    public OpSyncClient(Uri gateway, string? token = null)
    {
        _gateway = ToBaseUrl(gateway, nameof(gateway));

        // Draining an endless response, to reuse its connection, would only delay the end of the gateway's work.
        _http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        _ownsHttp = true;
        if (token is not null) _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
    }

    /// <summary>Creates a client that uses the caller's handlers and credentials.</summary>
    /// <param name="http">Its <see cref="HttpClient.BaseAddress"/> is the gateway's URL. The caller disposes it.</param>
    public OpSyncClient(HttpClient http)
    {
        ArgumentNullException.ThrowIfNull(http);
        _gateway = ToBaseUrl(http.BaseAddress, nameof(http));
        _http = http;
    }

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Returns each block once and in order, and announces reorgs. OpSync fetches the blocks that it lacks. After a temporary
    /// error, the enumeration reconnects and continues. It completes only at <see cref="StreamOptions.To"/>.
    /// </summary>
    /// <param name="chain">The chain's name or ID.</param>
    /// <param name="options">The blocks to stream.</param>
    /// <param name="cancellationToken">Ends the stream with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="OpSyncException">
    /// The error is permanent, or lasted for <see cref="StreamOptions.RetryTimeout"/>. With the code <c>unknown-parent</c>, the
    /// caller's last block was reorged out, and only the caller knows the one before it: drop it, and stream again.
    /// </exception>
    public async IAsyncEnumerable<ChainEvent> StreamAsync(
        string chain, StreamOptions options, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(chain);
        ArgumentNullException.ThrowIfNull(options);
        StreamPosition position = new(options);
        RetrySchedule retries = new(options.RetryTimeout, Time);
        while (true)
        {
            Uri url = new(_gateway, $"v1/chains/{Uri.EscapeDataString(chain)}/stream?{position.ToQuery()}");
            WireRecord record;
            using (StreamConnection connection = new(_http, url, Time, cancellationToken))
            {
                while (true)
                {
                    record = await connection.ReadAsync().ConfigureAwait(false);
                    if (record is WireRecord.End or WireRecord.Failure) break;
                    if (record is WireRecord.Block || connection.Age >= StableConnectionAge) retries.Reset();
                    foreach (ChainEvent change in Apply(record, position, options)) yield return change;
                    cancellationToken.ThrowIfCancellationRequested();
                }
            }

            if (record is not WireRecord.Failure { Error: var error })
            {
                position.Finish((WireRecord.End)record);
                yield break;
            }

            if (error.Code == UnknownParent && position.TryStepBack(out ReorgEvent? reorg))
            {
                if (reorg is not null) yield return reorg;
                continue;
            }

            TimeSpan delay = retries.NextDelay(error) ?? throw error;
            options.OnStatus?.Invoke(new StreamStatus(position.Next, position.To, WaitsFor: null, error));
            await Task.Delay(delay, Time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Closes the client's own connections.</summary>
    public void Dispose()
    {
        if (_ownsHttp) _http.Dispose();
    }

    /// <summary>Moves the position, and returns the events for the caller.</summary>
    private static ChainEvent[] Apply(WireRecord record, StreamPosition position, StreamOptions options) => record switch
    {
        WireRecord.Block block => position.Add(block.Event),
        WireRecord.Reorg reorg => ApplyReorg(reorg.Event, position),
        WireRecord.Progress progress => ApplyProgress(progress, position, options),
        WireRecord.End or WireRecord.Failure or WireRecord.Unknown => [],
    };

    private static ChainEvent[] ApplyReorg(ReorgEvent reorg, StreamPosition position)
    {
        position.Rewind(reorg);
        return [reorg];
    }

    private static ChainEvent[] ApplyProgress(WireRecord.Progress progress, StreamPosition position, StreamOptions options)
    {
        position.Resolve(progress);
        options.OnStatus?.Invoke(new StreamStatus(position.Next, position.To, progress.WaitsFor, Error: null));
        return [];
    }

    /// <summary>Adds a trailing slash, without which a proxy's path prefix would lose its last segment.</summary>
    private static Uri ToBaseUrl(Uri? url, string parameter) => url is { IsAbsoluteUri: true, Scheme: "http" or "https" }
        ? new Uri(url.GetLeftPart(UriPartial.Path).TrimEnd('/') + "/")
        : throw new ArgumentException("The gateway's address must be an absolute http or https URL.", parameter);
}
