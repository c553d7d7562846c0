namespace OpSync.Client;

/// <summary>Tracks the caller's recent blocks: checks that each record continues them, and says where to resume.</summary>
internal sealed class StreamPosition
{
    /// <summary>Maximum depth of stepping back. Interop has replaced a block 1,500 blocks later.</summary>
    public const int HashesMax = 8_192;

    /// <summary>The hashes of consecutive blocks, ending at the one below <see cref="Next"/>.</summary>
    private readonly LinkedList<string> _hashes = [];

    /// <summary>True if the caller has the oldest block of <see cref="_hashes"/>, and not only its child.</summary>
    private bool _callerHasOldest;

    private bool _hasSteppedBack;
    private StreamBound _from;
    private StreamBound? _to;

    /// <exception cref="ArgumentException">The parent is not a hash, or does not belong to a height.</exception>
    public StreamPosition(StreamOptions options)
    {
        _from = options.From;
        _to = options.To;
        Head = options.Head ?? (_to is { IsTime: true } ? null : ChainHead.Unsafe);
        if (options.Parent is null) return;
        if (Next is null or 0) throw new ArgumentException("Parent requires that From is a height above 0.", nameof(options));
        _hashes.AddLast(HexText.NormalizeHash(options.Parent)
            ?? throw new ArgumentException("Invalid Parent. Expected 0x and 64 hexadecimal digits.", nameof(options)));
        _callerHasOldest = true;
    }

    public ulong? Next => _from.Number;

    public ulong? To => _to?.Number;

    /// <summary>Null while the gateway has yet to select the default for a stream that ends at a time.</summary>
    public ChainHead? Head { get; private set; }

    private string? Parent => _hashes.Last?.Value;

    /// <summary>Returns the part of the query string that selects the remaining blocks.</summary>
    public string ToQuery()
    {
        string to = _to is { } last ? $"&to={Uri.EscapeDataString(last.ToString())}" : "";
        string parent = Parent is null ? "" : $"&parent={Parent}";
        string head = Head is { } selected ? $"&head={(StreamBound)selected}" : "";
        return $"from={Uri.EscapeDataString(_from.ToString())}{to}{parent}{head}";
    }

    /// <summary>Replaces heads and times by their heights, and keeps the selected head for a reconnect.</summary>
    public void Resolve(WireRecord.Progress progress)
    {
        Head ??= progress.Head ?? ChainHead.Unsafe;
        if (Next is null && progress.Next is { } next) _from = next;
        if (_to is { Number: null } && progress.To is { } to) _to = to;
    }

    public StreamStatus ToStatus(string? waitsFor, OpSyncException? error) => new(Next, To, waitsFor, error) { Head = Head };

    /// <returns>The events for the caller, which end with the block.</returns>
    public ChainEvent[] Add(BlockEvent block)
    {
        if (Next is { } next && block.Number != next)
            throw OpSyncException.InvalidResponse($"expected block {next}, but received block {block.Number}");
        if (block.Number > To) throw OpSyncException.InvalidResponse($"block {block.Number} is above the last one, {To}");
        if (Parent is { } parent && block.ParentHash != parent)
            throw OpSyncException.InvalidResponse($"block {block.Number} has the parent {block.ParentHash}, not {parent}");

        // Without this event, the block would not be the child of the previous event's block.
        bool announcesParent = _hashes.Count == 0 && _hasSteppedBack;
        if (_hashes.Count == 0) _hashes.AddLast(block.ParentHash);
        _hashes.AddLast(block.Hash);
        _from = block.Number + 1;
        if (_hashes.Count > HashesMax)
        {
            _hashes.RemoveFirst();
            _callerHasOldest = true;
        }

        return announcesParent ? [new ReorgEvent(block.Number - 1, block.ParentHash), block] : [block];
    }

    public void Rewind(ReorgEvent reorg)
    {
        if (Head == ChainHead.Finalized) throw OpSyncException.InvalidResponse("a finalized block was reorged out");
        if (Next is not { } next || reorg.Number >= next)
            throw OpSyncException.InvalidResponse($"a reorg keeps block {reorg.Number}, which was not received");

        for (ulong number = next - 1; number > reorg.Number && _hashes.Count > 0; number--) _hashes.RemoveLast();
        if (Parent is { } kept && kept != reorg.Hash)
            throw OpSyncException.InvalidResponse($"a reorg keeps block {reorg.Number} as {reorg.Hash}, not {kept}");
        if (_hashes.Count == 0) _hashes.AddLast(reorg.Hash);
        _from = reorg.Number + 1;
    }

    /// <summary>Checks that the heads are blocks of the caller, which treats everything up to them as safe or final.</summary>
    public void Check(HeadsEvent heads)
    {
        foreach (BlockReference head in new[] { heads.Safe, heads.Finalized }.OfType<BlockReference>())
        {
            bool isOtherBlock = head.Number + 1 == Next && Parent is not null && Parent != head.Hash;
            if (head.Number >= Next || isOtherBlock)
                throw OpSyncException.InvalidResponse($"the head {head.Number}:{head.Hash} was not received");
        }
    }

    /// <summary>Drops the last block, which the gateway does not have on its chain.</summary>
    /// <param name="reorg">The event for the caller; null if the caller never had the block.</param>
    /// <returns>False if only the caller knows the previous block, or the block was finalized.</returns>
    public bool TryStepBack(out ReorgEvent? reorg)
    {
        reorg = null;
        if (Head == ChainHead.Finalized || _hashes.Count == 0) return false;
        if (_hashes.Count == 1 && _callerHasOldest) return false;

        _hashes.RemoveLast();
        _hasSteppedBack = true;
        if (Parent is not { } parent) return true;   // the caller has no block left, so any parent will do
        ulong dropped = Next!.Value - 1;
        _from = dropped;
        reorg = new ReorgEvent(dropped - 1, parent);
        return true;
    }

    /// <summary>Checks that the stream ends at its last block, so that a short one never appears complete.</summary>
    public void Finish(WireRecord.End end)
    {
        bool isOtherBlock = Parent is not null && !Parent.Equals(end.Hash, StringComparison.OrdinalIgnoreCase);
        if (end.Number != To || end.Number + 1 != Next || isOtherBlock)
            throw OpSyncException.InvalidResponse($"the stream ended at block {end.Number}, which is not its last");
    }
}
