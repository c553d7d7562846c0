using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// Tracks the missing nodes and code of a state, and releases each item for storage only after all its descendants.
/// </summary>
/// <remarks>
/// A stored node therefore implies that its entire subtree is stored. This makes a restart cheap: it needs only the root, and
/// stored subtrees are skipped. Each hash passes through these stages:
/// <code>
/// referenced ─ stored? ─ no ─ missing ─ requested ─ received ─ descendants stored ─ ready to store
/// </code>
/// The caller performs the lookups, requests and writes; nothing here blocks. Memory is bounded for any shape of trie, because
/// each request reserves memory for all the children it may reference. When the budget is exhausted, only the deepest node is
/// requested, one at a time, and its subtree is finished before any sibling.
/// </remarks>
internal sealed class TrieSync
{
    /// <summary>Memory that a node may add on arrival: its bytes and 16 children.</summary>
    private const int NodeReservation = 576 + (16 * TrieRequest.Size);

    /// <summary>Memory that is enough for most contract code.</summary>
    private const int CodeReservation = 32 << 10;

    /// <summary>Memory that a finished item takes besides its bytes.</summary>
    private const int FinishedSize = 160;

    private readonly long _bytesMax;
    private readonly Dictionary<Hash32, TrieRequest> _requests = [];
    private readonly Queue<TrieRequest> _new = new();
    private readonly PriorityQueue<TrieRequest, ulong> _wanted = new();
    private readonly Queue<TrieItem> _finished = new();
    private readonly HashSet<Hash32> _notDurable = [];
    private readonly Dictionary<Hash32, ReadOnlyMemory<byte>> _spare = [];
    private readonly Stack<TrieRequest> _closing = new();
    private readonly TrieChildren _reader = new();
    private long _finishedBytes;
    private long _spareBytes;
    private long _requestBytes;
    private long _reserved;
    private int _pendingLookups;
    private bool _isRootFinished;

    /// <param name="bytesMax">
    /// Memory budget, at least 1 MiB. It can be exceeded by at most one path from the root to a slot, and by unusually large
    /// code.
    /// </param>
    public TrieSync(long bytesMax = 64L << 20)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMax, 1L << 20);
        _bytesMax = bytesMax;
    }

    /// <summary>The root that is being completed.</summary>
    public Hash32 Root { get; private set; }

    /// <summary>True once everything below the root is durable, and the root itself.</summary>
    public bool IsComplete => _isRootFinished && _notDurable.Count == 0;

    /// <summary>Completed fraction of the state, 0 to 1, measured over the key space, which hashes fill uniformly.</summary>
    public double ShareDone { get; private set; }

    /// <summary>Memory in use, bytes.</summary>
    public long Bytes => _requestBytes + _finishedBytes + _spareBytes;

    /// <summary>Number of items returned by <see cref="TakeMissing"/> that have not arrived.</summary>
    public int Requested { get; private set; }

    /// <summary>Number of items that are known to be missing and have not been requested yet.</summary>
    public int Waiting => _wanted.Count;

    /// <summary>Items that wait for <see cref="TakeFinished"/>, or for <see cref="OnStored"/>.</summary>
    public int NotDurable => _notDurable.Count;

    /// <summary>True if progress depends only on outstanding requests, and not on the store.</summary>
    public bool IsWaitingForResponses => _pendingLookups == 0 && _new.Count == 0 && !IsStoreBehind;

    /// <summary>Starts with a root, or switches to a newer one. Items that are already stored or received are reused.</summary>
    public void Begin(Hash32 root)
    {
        foreach (TrieRequest request in _requests.Values)
        {
            if (request.State == TrieRequest.Stage.Here && _spare.TryAdd(request.Key.StoreKey, request.Bytes))
                _spareBytes += request.Bytes.Length + FinishedSize;
            request.State = TrieRequest.Stage.Done;
        }

        _requests.Clear();
        _new.Clear();
        _wanted.Clear();
        _requestBytes = 0;
        _reserved = 0;
        _pendingLookups = 0;
        Requested = 0;
        ShareDone = 0;
        _isRootFinished = false;
        Root = root;
        if (root == OpSync.Codec.StateTrie.StateAccount.EmptyRoot) Finish();
        else Want(null, new StateItemKey(root, IsCode: false), TriePosition.Root);
    }

    /// <summary>
    /// Takes the keys that the caller must look up in the store. Pass the results to <see cref="OnLookupCompleted"/>.
    /// </summary>
    public void TakeLookups(int max, ICollection<Hash32> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        for (; max > 0 && _new.TryDequeue(out TrieRequest? request);)
        {
            if (request.State != TrieRequest.Stage.New) continue;
            request.State = TrieRequest.Stage.Looking;
            _pendingLookups++;
            keys.Add(request.Key.StoreKey);
            max--;
        }
    }

    /// <summary>Handles the result of a store lookup.</summary>
    public void OnLookupCompleted(Hash32 key, bool isStored)
    {
        if (!_requests.TryGetValue(key, out TrieRequest? request) || request.State != TrieRequest.Stage.Looking) return;
        _pendingLookups--;
        if (isStored)
        {
            ShareDone += request.Position.Share;
            Close(request, isNew: false);
            return;
        }

        request.State = TrieRequest.Stage.Wanted;
        if (_spare.Remove(key, out ReadOnlyMemory<byte> bytes))
        {
            _spareBytes -= bytes.Length + FinishedSize;
            if (Process(request, bytes)) return;
        }

        _wanted.Enqueue(request, request.Position.Priority);
    }

    /// <summary>
    /// Takes the items to request: deepest first, then from left to right. Returns fewer items, or none, while memory is short or
    /// the store is behind.
    /// </summary>
    public void TakeMissing(int max, ICollection<StateItemKey> items)
    {
        ArgumentNullException.ThrowIfNull(items);
        while (max > 0 && _wanted.TryPeek(out TrieRequest? request, out _))
        {
            if (request.State == TrieRequest.Stage.Wanted)
            {
                if (!HasCapacity(request)) return;
                request.State = TrieRequest.Stage.Requested;
                Requested++;
                _reserved += ReservationFor(request);
                items.Add(request.Key);
                max--;
            }

            _wanted.Dequeue();
        }
    }

    /// <summary>Returns true if an item has been requested and is still needed.</summary>
    public bool IsRequested(StateItemKey key) =>
        _requests.TryGetValue(key.StoreKey, out TrieRequest? request) && request.State == TrieRequest.Stage.Requested;

    /// <summary>Processes a received item.</summary>
    /// <param name="hash">Keccak-256 hash of the bytes, computed by the caller.</param>
    /// <param name="bytes">A node or code. Retained until it is stored.</param>
    public TrieDeliveryResult Process(Hash32 hash, ReadOnlyMemory<byte> bytes)
    {
        // The same bytes may be both a trie node and a contract's code.
        TrieDeliveryResult node = Process(new StateItemKey(hash, IsCode: false), bytes);
        TrieDeliveryResult code = Process(new StateItemKey(hash, IsCode: true), bytes);
        if (node == TrieDeliveryResult.Malformed || code == TrieDeliveryResult.NotRequested) return node;
        return node == TrieDeliveryResult.NotRequested || code == TrieDeliveryResult.Processed ? code : node;
    }

    /// <summary>Takes the items to store, children before their parents. The order must be preserved across calls.</summary>
    /// <param name="bytesMax">Size at which to stop. At least one item is returned if any is available.</param>
    public void TakeFinished(long bytesMax, ICollection<TrieItem> items)
    {
        ArgumentNullException.ThrowIfNull(items);
        while (bytesMax > 0 && _finished.TryDequeue(out TrieItem item))
        {
            items.Add(item);
            bytesMax -= item.Bytes.Length + FinishedSize;
        }
    }

    /// <summary>The store made an item durable.</summary>
    public void OnStored(in TrieItem item)
    {
        if (_notDurable.Remove(item.Hash)) _finishedBytes -= item.Bytes.Length + FinishedSize;
    }

    /// <summary>True while the store's backlog is so large that new requests are suspended (backpressure).</summary>
    private bool IsStoreBehind => _finishedBytes > _bytesMax / 4;

    private static int ReservationFor(TrieRequest request) => request.Key.IsCode ? CodeReservation : NodeReservation;

    private bool HasCapacity(TrieRequest request)
    {
        if (IsStoreBehind) return false;
        if (Bytes + _reserved + ReservationFor(request) <= _bytesMax) return true;
        _spare.Clear();
        _spareBytes = 0;
        if (Bytes + _reserved + ReservationFor(request) <= _bytesMax) return true;

        // Allow one request at a time, and only when no lookup is pending, so that the chosen node really is the deepest.
        return Requested == 0 && _pendingLookups == 0 && _new.Count == 0;
    }

    private TrieDeliveryResult Process(StateItemKey key, ReadOnlyMemory<byte> bytes)
    {
        if (!_requests.TryGetValue(key.StoreKey, out TrieRequest? request))
            return _notDurable.Contains(key.StoreKey) ? TrieDeliveryResult.AlreadyProcessed : TrieDeliveryResult.NotRequested;
        if (request.State == TrieRequest.Stage.Here) return TrieDeliveryResult.AlreadyProcessed;
        return Process(request, bytes) ? TrieDeliveryResult.Processed : TrieDeliveryResult.Malformed;
    }

    private bool Process(TrieRequest request, ReadOnlyMemory<byte> bytes)
    {
        if (!request.Key.IsCode && !_reader.TryRead(bytes.Span, request.Position)) return false;
        if (request.State == TrieRequest.Stage.Looking) _pendingLookups--;
        if (request.State == TrieRequest.Stage.Requested)
        {
            Requested--;
            _reserved -= ReservationFor(request);
        }

        request.State = TrieRequest.Stage.Here;
        request.Bytes = bytes;
        _requestBytes += bytes.Length;
        if (!request.Key.IsCode)
        {
            ShareDone += _reader.ShareDone;
            foreach ((StateItemKey key, TriePosition position) in _reader.Children) Want(request, key, position);
        }

        if (request.PendingChildren == 0) Close(request, isNew: true);
        return true;
    }

    private void Want(TrieRequest? parent, StateItemKey key, TriePosition position)
    {
        if (_notDurable.Contains(key.StoreKey))
        {
            // The item is already queued, so any node that references it is stored after it.
            ShareDone += position.Share;
            if (parent is null) Finish();
            return;
        }

        if (parent is not null) parent.PendingChildren++;
        if (_requests.TryGetValue(key.StoreKey, out TrieRequest? request))
        {
            (request.MoreParents ??= []).Add(parent!);
            request.DuplicateShare += position.Share;
            _requestBytes += TrieRequest.ParentSize;
            return;
        }

        request = new TrieRequest(key, position) { Parent = parent };
        _requests.Add(key.StoreKey, request);
        _requestBytes += TrieRequest.Size;
        _new.Enqueue(request);
    }

    /// <summary>Completes an item whose subtree is done, and then any ancestors that were waiting only for it.</summary>
    /// <param name="isNew">False if the item is already stored.</param>
    private void Close(TrieRequest first, bool isNew)
    {
        _closing.Push(first);
        while (_closing.TryPop(out TrieRequest? request))
        {
            _requests.Remove(request.Key.StoreKey);
            int parents = request.MoreParents?.Count ?? 0;
            _requestBytes -= TrieRequest.Size + request.Bytes.Length + (parents * TrieRequest.ParentSize);
            request.State = TrieRequest.Stage.Done;
            ShareDone += request.DuplicateShare;
            if (isNew || request != first)
            {
                _finished.Enqueue(new TrieItem(
                    request.Key.StoreKey, request.Bytes, request.Key.IsCode ? TrieItemKind.Code : TrieItemKind.Node));
                _notDurable.Add(request.Key.StoreKey);
                _finishedBytes += request.Bytes.Length + FinishedSize;
            }

            if (request.Parent is null) Finish();
            else Release(request.Parent);
            foreach (TrieRequest parent in request.MoreParents ?? []) Release(parent);
        }
    }

    private void Release(TrieRequest parent)
    {
        if (--parent.PendingChildren == 0) _closing.Push(parent);
    }

    private void Finish()
    {
        _isRootFinished = true;
        ShareDone = 1;
        _spare.Clear();
        _spareBytes = 0;
    }
}
