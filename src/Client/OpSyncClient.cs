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

    internal int LineBytesMax { get; init; } = LineBuffer.LineBytesMax;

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
    public IAsyncEnumerable<ChainEvent> StreamAsync(
        string chain, StreamOptions options, CancellationToken cancellationToken = default) =>
        ReadAsync(chain, options, includesHeads: false, cancellationToken).OfType<ChainEvent>();

    /// <summary>
    /// Like <see cref="StreamAsync"/>, but also returns a <see cref="HeadsEvent"/> at the start of each connection, and when
    /// blocks have become safe or finalized, or the stream has caught up.
    /// </summary>
    /// <inheritdoc cref="StreamAsync"/>
    public IAsyncEnumerable<StreamEvent> StreamWithHeadsAsync(
        string chain, StreamOptions options, CancellationToken cancellationToken = default) =>
        ReadAsync(chain, options, includesHeads: true, cancellationToken);

    /// <summary>Closes the client's own connections.</summary>
    public void Dispose()
    {
        if (_ownsHttp) _http.Dispose();
    }

    private async IAsyncEnumerable<StreamEvent> ReadAsync(
        string chain, StreamOptions options, bool includesHeads, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(chain);
        ArgumentNullException.ThrowIfNull(options);
        StreamPosition position = new(options);
        string content = ContentQuery.Of(options, includesHeads);
        RetrySchedule retries = new(options.RetryTimeout, Time);
        while (true)
        {
            Uri url = new(_gateway, $"v1/chains/{Uri.EscapeDataString(chain)}/stream?{position.ToQuery()}&{content}");
            WireRecord record;
            using (StreamConnection connection = new(_http, url, LineBytesMax, Time, cancellationToken))
            {
                while (true)
                {
                    record = await connection.ReadAsync().ConfigureAwait(false);
                    if (record is WireRecord.End or WireRecord.Failure) break;
                    if (record is WireRecord.Block || connection.Age >= StableConnectionAge) retries.Reset();
                    foreach (StreamEvent change in Apply(record, position, options)) yield return change;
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
            options.OnStatus?.Invoke(position.ToStatus(waitsFor: null, error));
            await Task.Delay(delay, Time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Moves the position, and returns the events for the caller.</summary>
    private static IReadOnlyList<StreamEvent> Apply(
        WireRecord record, StreamPosition position, StreamOptions options) =>
        record switch
        {
            WireRecord.Block block => position.Add(RequireParts(block.Event, options.Include)),
            WireRecord.Reorg reorg => ApplyReorg(reorg.Event, position),
            WireRecord.Heads heads => ApplyHeads(heads.Event, position),
            WireRecord.Progress progress => ApplyProgress(progress, position, options),
            WireRecord.End or WireRecord.Failure or WireRecord.Unknown => [],
        };

    /// <summary>Rejects a block without a requested part, so that missing logs never appear as a block that has none.</summary>
    private static BlockEvent RequireParts(BlockEvent block, BlockParts missing)
    {
        if (block.Transactions is not null) missing &= ~BlockParts.Transactions;
        if (block.Receipts is not null) missing &= ~BlockParts.Receipts;
        if (block.Logs is not null) missing &= ~BlockParts.Logs;
        return missing == BlockParts.None
            ? block
            : throw OpSyncException.InvalidResponse($"block {block.Number} lacks its {missing.ToString().ToLowerInvariant()}");
    }

    private static StreamEvent[] ApplyHeads(HeadsEvent heads, StreamPosition position)
    {
        position.Check(heads);
        return [heads];
    }

    private static StreamEvent[] ApplyReorg(ReorgEvent reorg, StreamPosition position)
    {
        position.Rewind(reorg);
        return [reorg];
    }

    private static StreamEvent[] ApplyProgress(WireRecord.Progress progress, StreamPosition position, StreamOptions options)
    {
        position.Resolve(progress);
        options.OnStatus?.Invoke(position.ToStatus(progress.WaitsFor, error: null));
        return [];
    }

    /// <summary>Adds a trailing slash, without which a proxy's path prefix would lose its last segment.</summary>
    private static Uri ToBaseUrl(Uri? url, string parameter) => url is { IsAbsoluteUri: true, Scheme: "http" or "https" }
        ? new Uri(url.GetLeftPart(UriPartial.Path).TrimEnd('/') + "/")
        : throw new ArgumentException("The gateway's address must be an absolute http or https URL.", parameter);
}
