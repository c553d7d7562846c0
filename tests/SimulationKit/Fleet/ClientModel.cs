using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.SimulationKit.Fleet;

/// <summary>An execution client implementation.</summary>
internal enum ClientKind
{
    Geth,
    Reth,
    Nethermind,
}

/// <summary>An execution client as far as the Engine API shows it.</summary>
/// <remarks>
/// <c>ClientModelConformanceTests</c> checks op-geth and op-reth against tests/Vectors/engine-sequences. Each behavior that those
/// recordings do not show names the function of the real client that has it, or is marked as unverified. There is no recording
/// of Nethermind. Its forkchoice updates follow <c>ForkchoiceUpdatedHandler</c>; its payloads and restarts are unverified.
/// </remarks>
/// <param name="random">Draws <see cref="Chance"/>; null for a client whose races always end the same way.</param>
internal sealed class ClientModel(BlockId genesis, ClientKind kind = ClientKind.Geth, Random? random = null)
{
    /// <summary>Distance from its head within which op-geth has state: <c>TriesInMemory</c>.</summary>
    public const ulong StatesMax = 128;

    /// <summary>op-reth uses staged sync for a head farther away than this: <c>MIN_BLOCKS_FOR_PIPELINE_RUN</c>.</summary>
    private const int StagedMin = 32;

    /// <summary>Blocks without a parent that op-reth keeps: <c>DEFAULT_BLOCK_BUFFER_LIMIT</c>.</summary>
    private const int BufferedMax = 64;

    /// <summary>Number of blocks that staged sync imports per driver poll. Unverified.</summary>
    private const int StageLength = 100;

    /// <summary>
    /// Allowed quick resends of a rejected block. A restarted driver resends it immediately and then every 10 s.
    /// </summary>
    private const int SoonTimesMax = 5;

    private static readonly TimeSpan SoonMax = TimeSpan.FromSeconds(8);

    /// <summary>Time within which op-reth writes a reorg to disk.</summary>
    private static readonly TimeSpan ReorgWriteTime = TimeSpan.FromSeconds(1);

    private static readonly NodeRpcResponse Valid = new(NodeStatusCode.Valid);
    private static readonly NodeRpcResponse Syncing = new(NodeStatusCode.Syncing);
    private static readonly NodeRpcResponse RejectedBefore = new(NodeStatusCode.Invalid, "links to previously rejected block");

    private readonly ClientChain _chain = new(genesis);
    private readonly InvalidBlockCache _invalid = new();
    private readonly List<(BlockId Id, Hash32 Parent)> _buffered = [];
    private readonly Queue<(BlockId Id, Hash32 Parent)> _staged = [];
    private readonly Dictionary<Hash32, (DateTimeOffset At, int Soon)> _refusals = [];
    private readonly HashSet<BlockId> _stateless = [];   // op-geth stores these blocks without their state
    private readonly Dictionary<BlockId, (ulong? Safe, ulong? Finalized)> _savedTags = [];   // op-reth, by head
    private BlockId? _safe;
    private BlockId? _finalized;
    private bool _hidesDeadTags;
    private Hash32? _syncTarget;
    private (BlockId OldHead, DateTimeOffset At)? _lastReorg;
    private BlockId? _frozenBelow;   // the head before a kill, which op-geth still has in its canonical index
    private bool _hasMovedSinceStart;

    public BlockId Genesis => _chain.Genesis;

    public BlockId Head => _chain.Head;

    public BlockId? Safe => Report(_safe);

    public BlockId? Finalized => Report(_finalized);

    /// <summary>The client name that it reports.</summary>
    public string Name => IsReth ? "reth" : kind.ToString();

    /// <summary>Staged sync progress; null if the client does not report syncing.</summary>
    public string? Progress => IsStaged || (IsReth && !_hasMovedSinceStart) ? $"{_staged.Count}" : null;

    /// <summary>
    /// True during staged sync, when op-reth returns SYNCING to everything: <c>backfill_sync_state</c> in its engine tree.
    /// </summary>
    public bool IsStaged => IsAtWork || _staged.Count > 0;

    /// <summary>True while the client is in a stage that reports no progress.</summary>
    public bool IsAtWork { get; set; }

    /// <summary>The execution time that it reports for each new block.</summary>
    public TimeSpan ExecutionTime { get; set; }

    /// <summary>Blocks with a wrong state root.</summary>
    public HashSet<Hash32> Bad { get; } = [];

    /// <summary>Blocks with a wrong withdrawals root, which op-reth checks only if the parent is canonical.</summary>
    public HashSet<Hash32> BadWithdrawals { get; } = [];

    /// <summary>
    /// First height of a hardfork that the client does not support, from which it rejects all blocks. Null if it is up to date.
    /// Unverified: the rejection needs no parent, as if the hardfork changed the header.
    /// </summary>
    public ulong? OutdatedFrom { get; set; }

    /// <summary>Number of blocks below the head for which op-reth keeps state. Null for an archive node.</summary>
    public ulong? KeepsStates { get; set; }

    /// <summary>
    /// Number of blocks retained below the head; null if it keeps all. Requests for older blocks fail (reth's
    /// <c>BlockExpired</c>). op-reth cannot reorg below them, because <c>on_new_head</c> loads the replaced blocks.
    /// </summary>
    public ulong? Keeps { get; set; }

    /// <summary>
    /// True for op-reth after 2.3, whose failure to read state is error -32603, not INVALID: <c>ensure_validation_error</c>.
    /// </summary>
    public bool ReportsDatabaseErrors { get; set; }

    /// <summary>Clock for measuring how soon a block is resent, or a reorg is undone.</summary>
    public Func<DateTimeOffset> Clock { get; set; } = TimeProvider.System.GetUtcNow;

    /// <summary>Decides each race between a call and op-reth's background write of a reorg.</summary>
    public Func<bool> Chance { get; set; } = () => random?.Next(2) == 0;

    /// <summary>Protocol violations by the driver; expected to be empty.</summary>
    public List<string> Mistakes { get; } = [];

    /// <summary>Returns blocks available from the client's own peers. Null if it has no peers.</summary>
    public Func<Hash32, (BlockId Id, Hash32 Parent)?>? Peers { get; set; }

    /// <summary>Every block that it was sent as safe or finalized.</summary>
    public HashSet<BlockId> Named { get; } = [];

    /// <summary>Number of payloads executed.</summary>
    public int Payloads { get; private set; }

    /// <summary>Number of forkchoice updates with a head below the current one.</summary>
    public int LowerHeads { get; private set; }

    /// <summary>Number of executed payloads that were on a side chain.</summary>
    public int SidePayloads { get; private set; }

    /// <summary>Reorg depth of the last forkchoice update.</summary>
    public ulong Replaced { get; private set; }

    private bool IsReth => kind == ClientKind.Reth;

    private bool IsGeth => kind == ClientKind.Geth;

    /// <summary>The canonical block of a height, or null.</summary>
    public BlockId? At(ulong number) => _chain.At(number);

    /// <summary>Returns false if a request for this height fails because the block is pruned.</summary>
    public bool Tells(ulong number) => number == Genesis.Number || number + (Keeps ?? Head.Number) >= Head.Number;

    /// <summary>Returns a block and its parent hash, if the client has it.</summary>
    public (BlockId Id, Hash32 Parent)? Find(Hash32 hash) => _chain.Find(hash);

    /// <summary><c>engine_newPayload</c>.</summary>
    public NodeRpcResponse NewPayload(BlockId id, Hash32 parent)
    {
        if (_invalid.TryHit(id.Hash, parent))
        {
            CountRefusal(id.Hash);
            return RejectedBefore;
        }

        if (IsStaged) return Buffer(id, parent);
        if (id.Number >= OutdatedFrom) return Reject(id, "invalid merkle root");
        bool lacksTarget = _syncTarget is { } target && _chain.Find(target) is null;
        NodeRpcResponse response = _chain.Find(id.Hash) is null ? Execute(id, parent) : Valid;
        if (lacksTarget) MoveToSyncTarget();
        return response;
    }

    /// <summary><c>engine_forkchoiceUpdated</c> without attributes.</summary>
    public NodeRpcResponse Choose(BlockId head, BlockId? safe, BlockId? finalized)
    {
        Replaced = 0;
        if (head.Number < Head.Number) LowerHeads++;
        Named.UnionWith(new[] { safe, finalized }.OfType<BlockId>());
        if (_invalid.TryHit(head.Hash)) return RejectedBefore;
        if (IsStaged || (_chain.Find(head.Hash) is null && !Fetch(head.Hash)))
        {
            if (IsReth) _syncTarget = head.Hash;
            return Syncing;
        }

        _syncTarget = null;
        if (kind == ClientKind.Nethermind && FindNethermindError(head, safe, finalized) is { } error) return error;
        bool isAncestor = head != Head && (_chain.IsCanonical(head) || IsStillIndexed(head));
        if (isAncestor && !IsGeth) return Valid;

        bool moves = head != Head && !isAncestor;
        if (moves) MoveHead(head);
        NodeRpcResponse response = SetTags(safe, finalized);
        if (moves) SaveTags();
        return response;
    }

    /// <summary><c>debug_setHead</c>, or <c>stage unwind to-block</c> while it is stopped.</summary>
    /// <remarks>op-geth's <c>SetHead</c> clears the tags above the new head. That is unverified for the other clients.</remarks>
    public void SetHead(ulong number)
    {
        _chain.SetHead(At(Math.Min(number, Head.Number))!.Value);
        _chain.Remove(_chain.NonCanonical.Where(b => b.Number > number || IsReth));
        _frozenBelow = null;
        _lastReorg = null;
        if (_safe?.Number > number) _safe = null;
        if (_finalized?.Number > number) _finalized = null;
    }

    /// <summary>Drops the highest blocks, but not the tags that name them. Unverified: no recording shows this.</summary>
    public void LoseBlocksKeepingTags(ulong lost)
    {
        (BlockId? safe, BlockId? finalized) = (_safe, _finalized);
        SetHead(Head.Number - lost);
        (_safe, _finalized) = (safe, finalized);
    }

    /// <summary>Restarts the client.</summary>
    /// <param name="lost">Number of blocks that it loses, because it was killed.</param>
    /// <param name="isFrozen">
    /// Whether it still indexes the lost blocks, without their state. op-geth's <c>newPayload</c> then returns VALID for them and
    /// ACCEPTED for a child, and its <c>forkchoiceUpdated</c> takes them for canonical, so the head stays.
    /// </param>
    public void Restart(int lost, bool isFrozen = false)
    {
        _invalid.Clear();
        _buffered.Clear();
        _staged.Clear();
        _syncTarget = null;
        _lastReorg = null;
        _hasMovedSinceStart = false;
        ulong to = Head.Number - Math.Min(Head.Number - Genesis.Number, (ulong)lost);
        if (isFrozen)
        {
            _frozenBelow ??= Head;
            _chain.SetHead(At(to)!.Value);
        }
        else if (lost > 0 || !IsGeth)
        {
            SetHead(to);
        }

        if (IsGeth || isFrozen) _stateless.UnionWith(_chain.NonCanonical);
        if (IsGeth && lost > 0) _finalized = null;
        if (IsGeth) _safe = _finalized;
        if (IsReth) RestoreTags();
    }

    /// <summary>Advances staged sync by one step, if it is running.</summary>
    /// <remarks>op-reth then continues to the last head that it was sent: <c>on_backfill_sync_finished</c>.</remarks>
    public void Work()
    {
        if (!IsStaged && _syncTarget is { } target && Fetch(target)) MoveToSyncTarget();
        for (int i = 0; i < StageLength && !IsAtWork && _staged.TryDequeue(out (BlockId Id, Hash32 Parent) next); i++)
        {
            Add(next.Id, next.Parent);
            if (_staged.Count == 0) MoveHead(next.Id);
        }
    }

    private void MoveToSyncTarget()
    {
        if (_chain.Find(_syncTarget!.Value) is not { Id: var target }) return;
        _syncTarget = null;
        if (_chain.IsCanonical(target)) return;
        MoveHead(target);
        SaveTags();
    }

    private NodeRpcResponse Execute(BlockId id, Hash32 parentHash)
    {
        if (_chain.Find(parentHash) is not { Id: var parent }) return Buffer(id, parentHash);

        // Unverified: op-geth executes no block this far above its head.
        if (IsGeth && id.Number > Head.Number + StatesMax) return Syncing;
        bool isStateDropped = IsGeth && parent.Number + StatesMax < Head.Number;
        if (isStateDropped || _stateless.Contains(parent)) return new NodeRpcResponse(NodeStatusCode.Accepted);

        ulong forkPoint = _chain.FindForkPoint(parent).Number;
        if (IsReth && (Head.Number - forkPoint > KeepsStates || !Tells(forkPoint + 1))) return FailOnPrunedState(id);
        if (Bad.Contains(id.Hash)) return Reject(id, "invalid merkle root");
        bool checksWithdrawals = !IsReth || _chain.IsCanonical(parent);
        if (checksWithdrawals && BadWithdrawals.Contains(id.Hash)) return Reject(id, "invalid withdrawals hash");

        Add(id, parentHash);
        Payloads++;
        if (forkPoint < Head.Number) SidePayloads++;
        if (IsReth) ExecuteBufferedChildren(id);
        return Valid with { ExecutionTime = ExecutionTime };
    }

    private void ExecuteBufferedChildren(BlockId parent)
    {
        (BlockId Id, Hash32 Parent)[] children = [.. _buffered.Where(b => b.Parent == parent.Hash)];
        _buffered.RemoveAll(b => b.Parent == parent.Hash);
        foreach ((BlockId child, _) in children)
        {
            if (_chain.Find(child.Hash) is null && !(child.Number >= OutdatedFrom)) Execute(child, parent.Hash);
        }
    }

    private void Add(BlockId id, Hash32 parent)
    {
        _chain.Add(id, parent);
        _stateless.Remove(id);
    }

    private NodeRpcResponse FailOnPrunedState(BlockId id)
    {
        string cause = "failed to apply blockhash contract call: database error: Database error: "
            + $"state at block #{id.Number} is pruned";
        return ReportsDatabaseErrors ? new NodeRpcResponse(NodeStatusCode.Failed, cause) : Reject(id, cause);
    }

    private NodeRpcResponse Reject(BlockId id, string reason)
    {
        CountRefusal(id.Hash);
        _invalid.Add(id.Hash);
        return new NodeRpcResponse(NodeStatusCode.Invalid, reason);
    }

    /// <summary>Records a rejection. Occasional retries are allowed, because the client may have been upgraded.</summary>
    private void CountRefusal(Hash32 hash)
    {
        (DateTimeOffset at, int soon) = _refusals.GetValueOrDefault(hash);
        soon = Clock() - at < SoonMax ? soon + 1 : 0;
        _refusals[hash] = (Clock(), soon);
        if (soon > SoonTimesMax) Mistakes.Add($"block {hash} was sent again and again after it was called invalid");
    }

    private NodeRpcResponse Buffer(BlockId id, Hash32 parent)
    {
        if (_buffered.Count == BufferedMax) _buffered.RemoveAt(0);
        _buffered.Add((id, parent));
        return Syncing;
    }

    /// <summary>True if the client takes a block for canonical, because its database still has it in the index.</summary>
    private bool IsStillIndexed(BlockId block)
    {
        if (_frozenBelow is { } lostHead) return _chain.IsOnBranch(block, lostHead);
        return IsReth && _lastReorg is var (oldHead, at) && Clock() - at < ReorgWriteTime
            && _chain.IsOnBranch(block, oldHead) && Chance();
    }

    private void MoveHead(BlockId head)
    {
        BlockId before = Head;
        Replaced = before.Number - _chain.FindForkPoint(head).Number;
        _stateless.ExceptWith(_chain.SetHead(head));
        _hasMovedSinceStart = true;
        _frozenBelow = null;
        if (!IsReth || Replaced == 0) return;
        _lastReorg = (before, Clock());
        _hidesDeadTags = Chance();
    }

    /// <summary>Nethermind validates both tags before it moves its head. It accepts a lower finalized block.</summary>
    private NodeRpcResponse? FindNethermindError(BlockId head, BlockId? safe, BlockId? finalized)
    {
        bool isOffBranch = new[] { safe, finalized }.Any(b => b is { } tag && !_chain.IsOnBranch(tag, head));
        return isOffBranch || safe?.Number < finalized?.Number
            ? new NodeRpcResponse(NodeStatusCode.BadHeads, "Inconsistent ForkChoiceState") : null;
    }

    private NodeRpcResponse SetTags(BlockId? safe, BlockId? finalized)
    {
        // Nethermind's BlockTree.ForkChoiceUpdated stores a zero hash too.
        bool ignoresZero = kind != ClientKind.Nethermind;
        if (IsUnknown(finalized)) return new NodeRpcResponse(NodeStatusCode.BadHeads, "final block not in canonical chain");
        if (finalized is not null || !ignoresZero) _finalized = finalized;
        if (IsUnknown(safe)) return new NodeRpcResponse(NodeStatusCode.BadHeads, "safe block not in canonical chain");
        if (safe is not null || !ignoresZero) _safe = safe;
        return Valid;

        bool IsUnknown(BlockId? tag) => tag is { } block && !_chain.IsCanonical(block)
            && !(_frozenBelow is { } lostHead && _chain.IsOnBranch(block, lostHead));
    }

    private BlockId? Report(BlockId? tag) => _hidesDeadTags && tag is { } block && !_chain.IsCanonical(block) ? null : tag;

    /// <summary>op-reth writes the heights of its tags together with new blocks.</summary>
    private void SaveTags()
    {
        if (IsReth) _savedTags[Head] = (_safe?.Number, _finalized?.Number);
    }

    private void RestoreTags()
    {
        ulong number = Head.Number;
        while (number > Genesis.Number && !_savedTags.ContainsKey(At(number)!.Value)) number--;
        (ulong? safe, ulong? finalized) = _savedTags.GetValueOrDefault(At(number)!.Value);
        _safe = Restore(safe);
        _finalized = Restore(finalized);

        BlockId? Restore(ulong? height) => height is { } saved ? At(Math.Min(saved, Head.Number)) : null;
    }

    /// <summary>Fetches an unknown head from the client's peers.</summary>
    /// <remarks>Unverified: real clients download in the background, and return SYNCING to this update too.</remarks>
    private bool Fetch(Hash32 hash)
    {
        if (Peers is null) return false;
        Stack<(BlockId Id, Hash32 Parent)> missing = [];
        while (_chain.Find(hash) is null)
        {
            if (Peers(hash) is not { } block || Bad.Contains(hash) || block.Id.Number >= OutdatedFrom) return false;
            missing.Push(block);
            hash = block.Parent;
        }

        bool isStaged = IsReth && missing.Count > StagedMin;
        foreach ((BlockId Id, Hash32 Parent) block in missing)
        {
            if (isStaged) _staged.Enqueue(block);
            else Add(block.Id, block.Parent);
        }

        return !isStaged;
    }
}
