using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Syncing;

/// <summary>Executes the commands of a <see cref="StateFetcher"/>.</summary>
/// <remarks>
/// <code>
/// StateFetcher ──► fetches ─► peer's grain ──► network ──┐
///       ▲     ├──► lookups ─► store ─────────────────────┤
///       │     └──► batches ─► store ─────────────────────┤
///       └─────────────────── events ◄────────────────────┘
/// </code>
/// Everything runs on the scheduler of the owning grain, one step at a time. A step never awaits.
/// </remarks>
internal sealed class StateFetchRunner
{
    /// <summary>Maximum number of in-flight requests per data source.</summary>
    private const int InFlightMax = 3;

    /// <summary>Maximum number of items per append.</summary>
    private const int AppendMax = 4_096;

    private static readonly TimeSpan SourcesPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Delay before retrying a failed store operation.</summary>
    private static readonly TimeSpan StoreRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// If no data arrives for this long, the state is assumed to be unavailable, even if not every data source has reported that.
    /// </summary>
    private static readonly TimeSpan NoProgressTimeout = TimeSpan.FromSeconds(30);

    private readonly ulong _chainId;
    private readonly ITrieStore _store;
    private readonly IBlockStore? _blocks;
    private readonly IGrainFactory _grains;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly long _start;
    private readonly StateFetcher _core;
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _work = [];
    private readonly HashSet<PeerKey> _withoutStates = [];
    private readonly HashSet<PeerKey> _lacking = [];   // data sources that had none of the items of their latest request
    private AvailablePeer[] _sources = [];
    private TimeSpan _sourcesDue;
    private TimeSpan _wakeAt;
    private TimeSpan _receivedAt;
    private Hash32 _root;
    private string _storeError = "";
    private string? _diskWait;
    private bool _isListing;

    /// <param name="store">The chain's state store, in which the root is marked as wanted.</param>
    /// <param name="blocks">The chain's block store, which reserves space on the same disk for the tip.</param>
    /// <param name="bytesMax">Memory limit of the fetch.</param>
    public StateFetchRunner(
        ulong chainId, Hash32 root, ITrieStore store, IBlockStore? blocks, long bytesMax, IGrainFactory grains,
        TimeProvider time, ILogger log)
    {
        _chainId = chainId;
        _store = store;
        _blocks = blocks;
        _grains = grains;
        _time = time;
        _log = log;
        _start = time.GetTimestamp();
        _root = root;
        _core = new StateFetcher(root, new StateFetchOptions { BytesMax = bytesMax }, root.GetHashCode());
    }

    /// <summary>Current status.</summary>
    public StateFetchStatus Status
    {
        get
        {
            StateFetchStatus status = _core.Status;
            if (status.Result == StateFetchResult.Complete) return status;
            if (_diskWait is not null && status.Result == StateFetchResult.None) return status with { Text = _diskWait };
            status = status with { IsUnserved = IsUnserved };
            bool noSourceServes = _sources.Length > 0 && Array.TrueForAll(_sources, s => _withoutStates.Contains(s.Peer));
            if (status.Text.Length > 0 && !noSourceServes) return status;
            return status with
            {
                Text = noSourceServes
                    ? $"None of the {_sources.Length} known sources serves state. Add an OpSync service that has this one, or "
                        + "an execution client that keeps its state by hash and supports debug_dbGet."
                    : _storeError,
            };
        }
    }

    /// <summary>Called with the size of each batch before it is stored. Returns why it must not be stored, or null.</summary>
    public Func<long, Task<string?>> Admit { get; init; } = static _ => Task.FromResult<string?>(null);

    /// <summary>Why a batch was not admitted, or null. The fetch can then continue only with a new runner.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The outcome, if the fetch has ended.</summary>
    public StateFetchResult Result => _core.Result;

    /// <summary>True if this root is being fetched and no data source appears to have it.</summary>
    public bool IsUnavailable(Hash32 root) => root == _root && (_core.Result == StateFetchResult.NobodyHas
        || (_core.Result == StateFetchResult.None && Now - _receivedAt > NoProgressTimeout));

    /// <summary>True after an internal error, which requires a new runner.</summary>
    public bool HasFailed { get; private set; }

    private bool IsUnserved => _storeError.Length == 0 && _sources.Length > 0
        && Array.TrueForAll(_sources, s => _withoutStates.Contains(s.Peer) || _lacking.Contains(s.Peer));

    private TimeSpan Now => _time.GetElapsedTime(_start);

    /// <summary>Advances timers. Call several times a second.</summary>
    public void Tick()
    {
        if (!_isListing && Now >= _sourcesDue) Begin(ListSourcesAsync);
        if (Now >= _wakeAt) Step(new StateFetchEvent.Tick());
    }

    /// <summary>Switches to a newer root, which must be marked as wanted in the store.</summary>
    public void MoveTo(Hash32 root)
    {
        _root = root;
        _receivedAt = Now;
        Step(new StateFetchEvent.RootMoved(root));
    }

    /// <summary>Stops the fetch and waits until none of its writes remain in the store's queue.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_work);
    }

    private void Step(StateFetchEvent input)
    {
        if (_stopping.IsCancellationRequested) return;
        StateFetchCommands commands = _core.Step(input, Now);
        _wakeAt = commands.WakeAt;

        // Copy the lists: the core owns them, and work started here may complete synchronously and step again.
        StateItemsFetch[] fetches = [.. commands.Requests];
        StateStoreLookup[] lookups = [.. commands.Lookups];
        StateBatch? batch = commands.Store;
        foreach (StateItemsFetch fetch in fetches) Begin(() => FetchAsync(fetch));
        foreach (StateStoreLookup lookup in lookups) Begin(() => LookupAsync(lookup));
        if (batch is not null) Begin(() => StoreAsync(batch));
    }

    private void Begin(Func<Task> work)
    {
        _work.RemoveAll(static t => t.IsCompleted);
        _work.Add(RunAsync());

        async Task RunAsync()
        {
            try
            {
                await work();
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                // Expected when stopping.
            }
            catch (Exception e)
            {
                HasFailed = true;
                SharedLog.CallFailed(_log, nameof(StateFetcher), e);
            }
        }
    }

    private async Task FetchAsync(StateItemsFetch fetch)
    {
        PeerResponse response;
        try
        {
            response = await _grains.GetPeer(fetch.Peer.Value)
                .Send(_chainId, new GetStateItemsRequest([.. fetch.Items]) { TimeLimit = fetch.TimeLimit })
                .WaitAsync(_stopping.Token);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            SharedLog.CallFailed(_log, "state", e);   // the peer's silo is down, or the call was lost
            response = new PeerResponse(FetchOutcome.NotAsked);
        }

        if (response.Outcome == FetchOutcome.Unsupported) _withoutStates.Add(fetch.Peer);
        else _withoutStates.Remove(fetch.Peer);
        StateItemsResponse found = response.Value as StateItemsResponse
            ?? new StateItemsResponse([], [], response.Outcome == FetchOutcome.NotFound ? fetch.Items.Count : 0);
        if (found.Values.Length > 0) _receivedAt = Now;
        if (found is { Values: [], Covered: > 0 }) _lacking.Add(fetch.Peer);
        else _lacking.Remove(fetch.Peer);
        StateItem[] items = [.. found.Hashes.Zip(found.Values, static (hash, bytes) => new StateItem(hash, bytes))];
        Step(new StateFetchEvent.Replied(new StateReply(
            fetch.RequestId, fetch.Peer, response.Outcome, items, found.Covered, response.Elapsed, response.RetryAfter)));
    }

    private async Task LookupAsync(StateStoreLookup lookup)
    {
        IReadOnlyList<bool> areStored = [];
        await RetryStoreAsync(async () => areStored = await _store.HasAsync(lookup.Keys, _stopping.Token));
        Step(new StateFetchEvent.LookupCompleted(lookup.LookupId, areStored));
    }

    private async Task StoreAsync(StateBatch batch)
    {
        await RetryStoreAsync(WaitForDiskAsync);
        long bytes = batch.Items.Sum(static i => (long)Hash32.Size + i.Bytes.Length);
        await RetryStoreAsync(async () => Refusal ??= await Admit(bytes).WaitAsync(_stopping.Token));
        if (Refusal is not null) return;
        foreach (TrieItem[] part in batch.Items.Chunk(AppendMax))
            await RetryStoreAsync(async () => await _store.AppendAsync(part, _stopping.Token));
        Step(new StateFetchEvent.Stored(batch.BatchId));
    }

    /// <summary>Waits while the remaining disk space is reserved for the tip. The memory limit then stops the requests.</summary>
    private async Task WaitForDiskAsync()
    {
        if (_blocks is null) return;
        while (true)
        {
            _diskWait = await _blocks.CheckCallerSpaceAsync(_stopping.Token);
            if (_diskWait is null) return;
            _receivedAt = Now;   // the data sources are not the cause of this wait
            await Task.Delay(StoreRetryDelay, _time, _stopping.Token);
        }
    }

    /// <summary>Retries a store operation until it succeeds, and exposes the error in the status meanwhile.</summary>
    private async Task RetryStoreAsync(Func<Task> work)
    {
        while (true)
        {
            try
            {
                await work();
                _storeError = "";
                return;
            }
            catch (Exception e) when (e is not (OperationCanceledException or ObjectDisposedException))
            {
                _storeError = $"The state store failed; retrying: {e.GetBaseException().Message}";
                SharedLog.CallFailed(_log, "state store", e);
            }

            await Task.Delay(StoreRetryDelay, _time, _stopping.Token);
        }
    }

    private async Task ListSourcesAsync()
    {
        _isListing = true;
        AvailablePeer[] peers = _sources;
        try
        {
            ChainReport chain = await _grains.GetChain(_chainId).GetReport().WaitAsync(_stopping.Token);
            peers =
            [
                .. chain.AvailablePeers.Where(static o => !NodeSourceKey.Is(o.Peer.Value))
                    .Select(static o => o with { InFlightMax = Math.Min(o.InFlightMax, InFlightMax) })
            ];
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            SharedLog.CallFailed(_log, "chain", e);
        }
        finally
        {
            _isListing = false;
            _sourcesDue = Now + SourcesPeriod;
        }

        if (!peers.AsSpan().SequenceEqual(_sources)) Step(new StateFetchEvent.SourcesChanged(_sources = peers));
    }
}
