using System.Buffers;
using System.Numerics;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>
/// The serialized payload calls of a silo's nodes, in pooled buffers that are reserved from the memory budget. Nodes that need
/// the same block share one call.
/// </summary>
/// <remarks>
/// <code>
/// Acquire ──► empty ── Fill, FillExclusiveAsync ──► in use ── last Release ──► idle ── evicted (LRU) or expired ──► freed
///               └── Fail ──► freed                  ▲────────── Acquire ──────┘
/// </code>
/// Thread-safe. Calls use at most half of the budget, because a backfill usually runs while nodes catch up. Two exceptions
/// guarantee progress when other blocks hold the whole budget, as with a full disk: <see cref="Fill"/> never waits, and an eighth
/// of the budget, or one call, is always admitted.
/// </remarks>
internal sealed class PayloadCallCache : IDisposable
{
    /// <summary>An idle call expires after one to two of these periods, which returns its memory to the budget.</summary>
    private static readonly TimeSpan ExpiryPeriod = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<(Hash32 Block, PayloadForm Form), Call> _calls = [];
    private readonly LinkedList<Call> _idle = [];   // least recently used first
    private readonly SemaphoreSlim _fillLock = new(1);
    private readonly IByteBudget _budget;
    private readonly TimeProvider _time;
    private readonly ITimer _expiry;
    private TaskCompletionSource? _released;   // awaited by the caller whose turn it is
    private long _bytes;
    private long _idleBytes;
    private long _reservedBytes;

    public PayloadCallCache(IByteBudget budget, TimeProvider time)
    {
        _budget = budget;
        _time = time;
        _expiry = time.CreateTimer(_ => EvictExpired(), null, ExpiryPeriod, ExpiryPeriod);
    }

    /// <summary>Bytes that are reserved from the budget.</summary>
    public long ReservedBytes => Volatile.Read(ref _reservedBytes);

    private long BytesMax => _budget.Capacity / 2;

    private long GuaranteedBytes => _budget.Capacity / 8;

    private long BytesInUse => _bytes - _idleBytes;

    /// <summary>Returns the call for a block, and protects it from eviction until it is released.</summary>
    /// <param name="isNew">True if the caller must fill the call or fail it.</param>
    public Call Acquire(Hash32 block, PayloadForm form, out bool isNew)
    {
        lock (_lock)
        {
            isNew = !_calls.TryGetValue((block, form), out Call? call);
            call ??= _calls[(block, form)] = new Call(block, form);
            if (call.IdleNode.List is not null) RemoveIdle(call);
            call.Users++;
            return call;
        }
    }

    /// <summary>Adds a user to a call that is already acquired.</summary>
    public void Share(Call call)
    {
        lock (_lock) call.Users++;
    }

    public void Release(Call call)
    {
        lock (_lock)
        {
            if (--call.Users > 0) return;
            if (call.Filled.IsCompletedSuccessfully) AddIdle(call);
            else Free(call);
            _released?.SetResult();
            _released = null;
        }
    }

    /// <summary>Serializes a block immediately, unless another caller has started to.</summary>
    /// <exception cref="InvalidDataException">The stored block is corrupt.</exception>
    public void Fill(Call call, ChainSpec chain, StoredBlock block)
    {
        int size = BufferSizeFor(block);
        lock (_lock)
        {
            if (call.IsClaimed || !TryClaim(call, size, mayExceed: true)) return;
        }

        Write(call, chain, block);
    }

    /// <summary>Serializes a block once there is memory for it. Callers are served in order of arrival.</summary>
    /// <exception cref="InvalidDataException">The stored block is corrupt.</exception>
    public async Task FillExclusiveAsync(Call call, ChainSpec chain, StoredBlock block, CancellationToken cancellationToken)
    {
        int size = BufferSizeFor(block);
        await _fillLock.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                Task released;
                lock (_lock)
                {
                    if (call.IsClaimed) return;
                    if (TryClaim(call, size, mayExceed: BytesInUse == 0 || BytesInUse + size <= GuaranteedBytes)) break;
                    _released ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    released = _released.Task;
                }

                await released.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            _fillLock.Release();
        }

        Write(call, chain, block);
    }

    /// <summary>Fails a call for all of its users, unless another caller is filling it. The next user starts again.</summary>
    public void Fail(Call call, Exception cause)
    {
        lock (_lock)
        {
            if (call.IsClaimed) return;
            call.IsClaimed = true;
            SetFailed(call, cause);
        }
    }

    public void Dispose() => _expiry.Dispose();

    /// <summary>The pool's buffer sizes are powers of two.</summary>
    private static int BufferSizeFor(StoredBlock block) => (int)BitOperations.RoundUpToPowerOf2((uint)PayloadCall.SizeMax(block));

    private bool TryClaim(Call call, int size, bool mayExceed)
    {
        if (!mayExceed && BytesInUse + size > BytesMax) return false;
        while (_bytes + size > BytesMax && _idle.Count > 0) EvictOldest();
        BudgetLease? lease = BudgetLease.TryTake(_budget, size, urgent: false);
        while (lease is null && _idle.Count > 0 && _bytes + size > GuaranteedBytes)
        {
            EvictOldest();
            lease = BudgetLease.TryTake(_budget, size, urgent: false);
        }

        if (lease is null && !mayExceed) return false;
        call.IsClaimed = true;
        call.Size = size;
        call.Lease = lease;
        _bytes += size;
        _reservedBytes += lease?.Count ?? 0;
        return true;
    }

    private void Write(Call call, ChainSpec chain, StoredBlock block)
    {
        try
        {
            call.Buffer = ArrayPool<byte>.Shared.Rent(call.Size);
            call.Length = PayloadCall.Write(call.Buffer, chain, block, call.Form);
            call.Completion.SetResult();
        }
        catch (Exception e)
        {
            lock (_lock) SetFailed(call, e);
        }
    }

    private void SetFailed(Call call, Exception cause)
    {
        Forget(call);
        call.Completion.SetException(cause);
        call.Filled.Ignore();   // its users may have left
    }

    private void EvictExpired()
    {
        lock (_lock)
        {
            while (_idle.First?.Value is { } oldest && _time.GetElapsedTime(oldest.IdleSince) >= ExpiryPeriod) EvictOldest();
        }
    }

    private void EvictOldest()
    {
        Call oldest = _idle.First!.Value;
        RemoveIdle(oldest);
        Free(oldest);
    }

    private void AddIdle(Call call)
    {
        call.IdleSince = _time.GetTimestamp();
        _idle.AddLast(call.IdleNode);
        _idleBytes += call.Size;
    }

    private void RemoveIdle(Call call)
    {
        _idle.Remove(call.IdleNode);
        _idleBytes -= call.Size;
    }

    private void Free(Call call)
    {
        Forget(call);
        _bytes -= call.Size;
        _reservedBytes -= call.Lease?.Count ?? 0;
        call.Lease?.Dispose();
        if (call.Buffer is { } buffer) ArrayPool<byte>.Shared.Return(buffer);
        call.Buffer = null;
    }

    /// <summary>A failed call may already have a successor for the same block, which must stay.</summary>
    private void Forget(Call call)
    {
        if (_calls.GetValueOrDefault((call.Block, call.Form)) == call) _calls.Remove((call.Block, call.Form));
    }

    /// <summary>One block in one format. Only the cache changes it.</summary>
    internal sealed class Call
    {
        public Call(Hash32 block, PayloadForm form)
        {
            Block = block;
            Form = form;
            IdleNode = new LinkedListNode<Call>(this);
        }

        public Hash32 Block { get; }

        public PayloadForm Form { get; }

        /// <summary>Completes when <see cref="Bytes"/> is available.</summary>
        public Task Filled => Completion.Task;

        /// <summary>The JSON, valid until the call is released.</summary>
        public ReadOnlyMemory<byte> Bytes => Buffer.AsMemory(0, Length);

        internal TaskCompletionSource Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal LinkedListNode<Call> IdleNode { get; }

        internal int Users { get; set; }

        /// <summary>True once a caller has started to fill the call, or has failed it.</summary>
        internal bool IsClaimed { get; set; }

        internal int Size { get; set; }

        /// <summary>Null if the call was admitted although the budget was exhausted.</summary>
        internal BudgetLease? Lease { get; set; }

        internal byte[]? Buffer { get; set; }

        internal int Length { get; set; }

        internal long IdleSince { get; set; }
    }
}
