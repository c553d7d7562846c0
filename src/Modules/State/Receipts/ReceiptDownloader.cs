using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;

namespace OpSync.Modules.State.Receipts;

/// <summary>Requests the receipts of some blocks from each client in sequence until all are received.</summary>
/// <remarks>
/// <code>
/// all clients, best first ──► all received: done
///    ▲                    └─► a client is rate limited, or may still be executing a new block: retry after a delay
///    └── without the clients that lack an old block
/// </code>
/// </remarks>
/// <param name="isNew">Whether clients may still be executing some of the blocks.</param>
/// <param name="bytesMax">Stops requesting once this many bytes have been received.</param>
/// <param name="send">Sends a request to a client.</param>
internal sealed class ReceiptDownloader(
    ReceiptsBlockRef[] blocks, bool isNew, long bytesMax,
    Func<PeerKey, GetReceiptsRequest, Task<PeerResponse>> send, TimeProvider time)
{
    /// <summary>Maximum number of client errors to report.</summary>
    private const int ProblemsMax = 3;

    /// <summary>Timeout per client. A healthy client needs a few milliseconds.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Overall deadline, after which no further client is tried.</summary>
    public static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(12);

    /// <summary>Maximum wait for a new block to be executed. A healthy client needs less than a second.</summary>
    private static readonly TimeSpan ExecutionMax = TimeSpan.FromSeconds(4);

    /// <summary>Minimum retry delay for a rate-limited client, used if it specifies none.</summary>
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromMilliseconds(250);

    /// <summary>Backoff while a client is executing a block.</summary>
    private static readonly Backoff ExecutionBackoff = new(TimeSpan.FromMilliseconds(100), TimeMax);

    private readonly byte[]?[] _lists = new byte[]?[blocks.Length];
    private readonly HashSet<PeerKey> _exhausted = [];   // retrying these clients would give the same result
    private readonly List<string> _problems = [];
    private readonly long _started = time.GetTimestamp();
    private TimeSpan? _rateLimitDelay;   // retry delay, if a client was rate limited
    private long _bytes;

    private int[] Missing => [.. Enumerable.Range(0, _lists.Length).Where(i => _lists[i] is null)];

    private bool IsDone => _bytes >= bytesMax || Array.TrueForAll(_lists, static l => l is not null);

    private TimeSpan TimeLeft => TimeMax - time.GetElapsedTime(_started);

    /// <summary>The client that last served receipts.</summary>
    public PeerKey? Latest { get; private set; }

    /// <param name="findClients">Returns the available clients, best first.</param>
    public async Task<ReceiptsPage> RunAsync(Func<Task<IEnumerable<PeerKey>>> findClients)
    {
        for (TimeSpan execution = ExecutionBackoff.First; ; execution = ExecutionBackoff.Next(execution))
        {
            _problems.Clear();
            _rateLimitDelay = null;
            PeerKey[] clients = [.. await findClients()];
            foreach (PeerKey client in clients)
            {
                if (!_exhausted.Contains(client)) await FetchFromAsync(client);
            }

            if (IsDone) return new ReceiptsPage(_lists);
            if (clients.Length == 0) break;   // no client is available to execute the blocks
            bool isExecuted = !isNew || time.GetElapsedTime(_started) + execution > ExecutionMax;
            TimeSpan? delay = isExecuted || _rateLimitDelay < execution ? _rateLimitDelay : execution;
            if (delay is not { } wait || wait > TimeLeft) break;
            await Task.Delay(wait, time);
        }

        return new ReceiptsPage(_lists, _problems.Count > 0
            ? string.Join("; ", _problems)
            : "no execution client or RPC endpoint of this chain is available to serve receipts");
    }

    private async Task FetchFromAsync(PeerKey client)
    {
        // Keep requesting from a client as long as it serves some of the receipts.
        for (bool madeProgress = true; madeProgress && !IsDone && TimeLeft > TimeSpan.Zero;)
        {
            int[] missing = Missing;
            ReceiptsBlockRef[] places = [.. missing.Select(i => blocks[i])];
            PeerResponse response = await send(client, new GetReceiptsRequest(places) { TimeLimit = ResponseTimeout });
            madeProgress = response.Value is ReceiptsResponse;
            if (response.Value is ReceiptsResponse found) Accept(client, missing, found.Lists);
            else if (_problems.Count < ProblemsMax && response.Outcome != FetchOutcome.NotAsked)
                _problems.Add($"{client.Value} {Describe(response)}");
            if (response.Outcome == FetchOutcome.RateLimited)
            {
                TimeSpan after = response.RetryAfter > RetryDelayMin ? response.RetryAfter : RetryDelayMin;
                _rateLimitDelay = _rateLimitDelay < after ? _rateLimitDelay : after;
            }
            else if (!madeProgress && !(isNew && response.Outcome is FetchOutcome.NotFound or FetchOutcome.NotAsked))
            {
                _exhausted.Add(client);
            }
        }
    }

    private void Accept(PeerKey client, int[] places, byte[]?[] lists)
    {
        Latest = client;
        for (int i = 0; i < lists.Length; i++)
        {
            if (lists[i] is not { } list) continue;
            _lists[places[i]] = list;
            _bytes += list.Length;
        }
    }

    private static string Describe(PeerResponse response) => response switch
    {
        { Problem.Length: > 0 } => $"failed: {response.Problem}",
        { Outcome: FetchOutcome.NotFound } => "does not have the receipts",
        { Outcome: FetchOutcome.Timeout } => "timed out",
        { Outcome: FetchOutcome.RateLimited } => "is rate limited",
        { Outcome: FetchOutcome.Unsupported } => "does not serve receipts",
        _ => "returned no receipts that match the block",
    };
}
