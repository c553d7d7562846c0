using Microsoft.Extensions.Logging;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Runs one exchange with a peer: reserves bytes, sends the request, reads with deadlines, and submits each block to the verifier
/// or reports why it is missing.
/// </summary>
/// <remarks>
/// <code>
/// reserve ──► request ──┬─► block ──► verifier         (each block, as soon as it arrives)
///                       └─► end ────► range and peer   (for each missing block)
/// </code>
/// Requests for consecutive heights share one stream. Each keeps its own deadline, outcome and cancellation. A single block is a
/// span of one.
///
/// Blocks arrive in order, so each block's timeout is measured from the start of the exchange and grows with the blocks before
/// it.
///
/// The expected bytes of all blocks are reserved up front, because an exchange that held some and waited for more could deadlock.
/// If a block needs less than its share, the next one may use the rest.
///
/// If a block misses its deadline, its request is reported as timed out and the range tries another source. The stream stays open
/// until op-node's own deadline, and a late block is still used. Only a few exchanges per peer may continue in this way.
/// </remarks>
internal sealed class SpanFetch
{
    private const int Waiting = 0;
    private const int Overdue = 1;
    private const int Ended = 2;

    private readonly IByteBudget _budget;
    private readonly Verifier _verifier;
    private readonly FetchReporter _reports;
    private readonly PeerLinkOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly IFetchSource _source;
    private readonly RangeKey _range;
    private readonly BlockRequest[] _items;
    private readonly ReplyTimeout _timeout;
    private readonly CancellationTokenSource _abort;
    private readonly int[] _states;
    private readonly TimeSpan[] _timeouts;
    private ReadReservation? _reservation;
    private long? _started;          // null until the bytes are reserved
    private TimeSpan _waitedBefore;
    private TimeSpan _verifierWait;   // time spent waiting for the verifier
    private int _left;
    private int _watched;            // the first block whose deadline has not passed
    private bool _isLate;
    private bool _isOutOfTime;

    /// <summary>
    /// Prepares an exchange for one height, or for several consecutive ascending heights of which none is urgent.
    /// <paramref name="abort"/> cancels the whole exchange and is disposed by this object.
    /// </summary>
    public SpanFetch(
        IByteBudget budget, Verifier verifier, FetchReporter reports, PeerLinkOptions options, TimeProvider time, ILogger log,
        IFetchSource source, RangeKey range, BlockRequest[] items, ReplyTimeout timeout, CancellationTokenSource abort)
    {
        _budget = budget;
        _verifier = verifier;
        _reports = reports;
        _options = options;
        _time = time;
        _log = log;
        _source = source;
        _range = range;
        _items = items;
        _timeout = timeout;
        _abort = abort;
        _states = new int[items.Length];
        _timeouts = new TimeSpan[items.Length];
        _left = items.Length;
    }

    /// <summary>Cancels one request. Aborts the stream if no other request remains.</summary>
    public void Cancel(int index)
    {
        if (!TryEnd(index, out bool wasOverdue)) return;
        if (!wasOverdue) Report(index, FetchOutcome.OurFault, TimeSpan.Zero);
        if (Volatile.Read(ref _left) == 0) Abort();
    }

    /// <summary>Runs the exchange to completion.</summary>
    /// <param name="stopping">Signals shutdown. Blocks read after that are not verified.</param>
    /// <returns>The heights that must be requested individually. They still count as in flight.</returns>
    public Task<List<BlockRequest>> RunAsync(CancellationToken stopping)
    {
        if (FindBackoff() is not { } end) return ExchangeAsync(stopping);
        _abort.Dispose();
        return Task.FromResult(EndRemaining(0, end));
    }

    /// <summary>Returns the end of an exchange that must not start, because the source keeps failing at its heights.</summary>
    /// <remarks>A span is split, so that its other heights are still requested and a probe is a single block.</remarks>
    private SpanPart? FindBackoff()
    {
        if (_source.Failures is not { } failures) return null;
        if (_items is not [var only])
            return Array.Exists(_items, i => failures.IsBackedOff(_range.ChainId, i.Number)) ? SpanPart.EndAll(null) : null;
        bool isForFleet = RangePriority.IsFleet(only.Priority);
        bool isAdmitted = failures.Admit(_range.ChainId, FetchedData.Blocks, only.Number, isForFleet) is null;
        return isAdmitted ? null : SpanPart.EndAll(FetchOutcome.NotAsked);
    }

    private async Task<List<BlockRequest>> ExchangeAsync(CancellationToken stopping)
    {
        ReadReservation reservation = _reservation = new(_budget, _items[0].Urgent, _items[0].Priority, _options, _time);
        SpanPart end = SpanPart.EndAll(FetchOutcome.OurFault);
        int next = 0;
        SemaphoreSlim? held = null;
        try
        {
            if (_source.ExchangeSlots is { } slots) held = await slots.TakeAsync(_items[0], _abort.Token).ConfigureAwait(false);
            await reservation.ExtendAsync(Plan(), _abort.Token).ConfigureAwait(false);
            _started = _time.GetTimestamp();
            _waitedBefore = reservation.Waited;

            // Block sizes vary. A response capped at the expected size would lack its last block half of the time.
            int bytesMax = (int)Math.Min(2 * reservation.Lease.Count, int.MaxValue);
            IAsyncEnumerable<SpanPart> stream =
                _source.Request(_range, _items[0].Number, _items.Length, bytesMax, reservation, _abort.Token);
            await using IAsyncEnumerator<SpanPart> parts = stream.GetAsyncEnumerator(CancellationToken.None);
            long later = reservation.Lease.Count;
            int gaps = 0;
            while (next < _items.Length && Volatile.Read(ref _left) > 0)
            {
                later -= _items[next].SizeExpected;
                reservation.ForNext = (int)Math.Max(0, reservation.Lease.Count - later);
                await ReadAsync(parts).ConfigureAwait(false);
                SpanPart part = parts.Current;
                if (part.IsGap)
                {
                    if (TryEnd(next, out bool wasOverdue) && !wasOverdue)
                        Report(next, part.Next!.Value, Elapsed, isReported: gaps++ > 0, part.Error);
                    next++;
                    continue;
                }

                if (part.Wire is null)
                {
                    if (reservation.GaveUp) end = SpanPart.EndAll(FetchOutcome.OurFault);
                    else end = _isOutOfTime ? SpanPart.EndAll(FetchOutcome.Timeout) : part;
                    Log.NoBlock(_log, _source.Key.Value, _items[next].Number, end.Next?.ToString() ?? "requested individually");
                    break;
                }

                if (next == 0) _source.RecordFirstByte(part.FirstByteAfter);
                await SubmitAsync(next++, part, stopping).ConfigureAwait(false);
            }

            if (next == _items.Length) await parts.MoveNextAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Canceled by the range or by shutdown, or the memory budget was exhausted. Not the peer's fault.
        }
        catch (Exception e)
        {
            SharedLog.BlockHandlingFailed(_log, e);
        }

        held?.Release();
        reservation.Lease.Dispose();
        _abort.Dispose();
        if (_isLate) _source.EndLate();
        return EndRemaining(next, end);
    }

    /// <summary>Computes each block's timeout and returns the total expected size.</summary>
    private int Plan()
    {
        int bytes = 0;
        for (int i = 0; i < _items.Length; i++)
        {
            bytes += _items[i].SizeExpected;
            _timeouts[i] = _timeout.For(bytes);
        }

        if (_source.RespondsInOneBatch) Array.Fill(_timeouts, _timeouts[^1]);
        return bytes;
    }

    /// <summary>Waits for the next block. Meanwhile reports each block whose deadline passes.</summary>
    private async ValueTask ReadAsync(IAsyncEnumerator<SpanPart> parts)
    {
        Task reading = parts.MoveNextAsync().AsTask();
        while (!reading.IsCompleted)
        {
            while (_watched < _items.Length && Volatile.Read(ref _states[_watched]) != Waiting) _watched++;

            // The exchange has its own read timeout, so only earlier deadlines need a timer.
            if (_watched == _items.Length || _timeouts[_watched] >= _options.ReadTimeout) break;
            TimeSpan left = _timeouts[_watched] - Elapsed;
            if (left <= TimeSpan.Zero)
            {
                await TimeOutAsync(_watched++).ConfigureAwait(false);
                continue;
            }

            try
            {
                await reading.WaitAsync(left, _time).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                // Recheck the deadline: time spent waiting for the memory budget does not count.
            }
        }

        await reading.ConfigureAwait(false);
    }

    /// <summary>Time since the request was sent, without waits for our own byte budget and our own verifier.</summary>
    private TimeSpan Elapsed =>
        _started is { } started
            ? _time.GetElapsedTime(started) - (_reservation!.Waited - _waitedBefore) - _verifierWait
            : TimeSpan.Zero;

    private async ValueTask TimeOutAsync(int index)
    {
        if (Interlocked.CompareExchange(ref _states[index], Overdue, Waiting) != Waiting) return;
        Report(index, FetchOutcome.Timeout, Elapsed);
        if (_isLate || _isOutOfTime) return;

        // One slot covers the whole stream: every block that still arrives on it is used.
        _isLate = _source.TryBeginLate();
        _isOutOfTime = !_isLate;
        if (_isOutOfTime) await _abort.CancelAsync().ConfigureAwait(false);
    }

    private async ValueTask SubmitAsync(int index, SpanPart part, CancellationToken stopping)
    {
        PooledResponse wire = part.Wire!;
        _source.Failures?.Record(_range.ChainId, FetchedData.Blocks, _items[index].Number, FetchOutcome.Good);
        if (!TryEnd(index, out bool wasOverdue))
        {
            wire.Dispose();
            return;
        }

        if (!wasOverdue) _source.Count(-1);

        // The buffer of the last block may be as large as all that is still reserved.
        BudgetLease lease = _reservation!.Lease.Split(
            Volatile.Read(ref _left) == 0 ? _reservation.Lease.Count : wire.Memory.Length, wire);
        long submitStarted = _time.GetTimestamp();
        try
        {
            FetchedResponse fetched = new(
                _source.Key, _range, _items[index], wire, lease, part.Elapsed, part.FirstByteAfter, wasOverdue, part.Signature,
                part.PlainSize);
            await _verifier.SubmitAsync(fetched, stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            lease.Dispose();
            if (!wasOverdue) _reports.ReportEnded(_source.Key, _range, _items[index], FetchOutcome.OurFault, part.Elapsed);
            throw;
        }

        _verifierWait += _time.GetElapsedTime(submitStarted);
    }

    private List<BlockRequest> EndRemaining(int next, SpanPart end)
    {
        List<BlockRequest> retrySingly = [];
        bool isReported = false;
        for (int i = next; i < _items.Length; i++)
        {
            FetchOutcome? outcome = i == next ? end.Next : end.Others;
            if (!TryEnd(i, out bool wasOverdue)) continue;
            if (!wasOverdue && outcome is { } known) Report(i, known, Elapsed, isReported, end.Error);
            else if (!wasOverdue) retrySingly.Add(_items[i]);
            isReported = true;
        }

        return retrySingly;
    }

    /// <summary>Reports a request that returned no block.</summary>
    /// <param name="outcome">The outcome.</param>
    /// <param name="elapsed">Duration of the request.</param>
    /// <param name="isReported">
    /// True if this failure was already reported to the peer grain. A failed response counts once, however many blocks it
    /// covered.
    /// </param>
    /// <param name="error">The cause of a failure, if the transport knows it.</param>
    private void Report(int index, FetchOutcome outcome, TimeSpan elapsed, bool isReported = false, SourceError? error = null)
    {
        _source.Failures?.Record(_range.ChainId, FetchedData.Blocks, _items[index].Number, outcome, error);
        _source.Count(-1);
        _reports.ReportEnded(
            _source.Key, _range, _items[index], outcome, elapsed,
            isReported && outcome == FetchOutcome.Failed ? FetchOutcome.OurFault : outcome);
    }

    private bool TryEnd(int index, out bool wasOverdue)
    {
        int before = Interlocked.Exchange(ref _states[index], Ended);
        wasOverdue = before == Overdue;
        if (before == Ended) return false;
        Interlocked.Decrement(ref _left);
        return true;
    }

    private void Abort()
    {
        try
        {
            _abort.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The exchange completed concurrently.
        }
    }
}
