using OpSync.Codec.StateTrie;

namespace OpSync.Cli.States;

/// <summary>A state, piece by piece: the slots of each account before the account.</summary>
internal interface IStateItems
{
    /// <summary>What is wrong with it; null if nothing is.</summary>
    string? Fault { get; }

    /// <summary>What comes next, valid until the next call. Null at the end, or where something is wrong.</summary>
    ValueTask<IReadOnlyList<StateDumpItem>?> NextAsync(CancellationToken cancellationToken);
}

/// <summary>Reads a dump, or one of op-reth's tables, out of its text.</summary>
/// <param name="read">Gives what comes next of the text, and 0 at its end.</param>
internal sealed class DumpItems(Func<Memory<byte>, CancellationToken, ValueTask<int>> read) : IStateItems
{
    private const int PieceSize = 64 << 10;

    private readonly StateDumpReader _dump = new();
    private readonly List<StateDumpItem> _items = [];
    private readonly byte[] _piece = new byte[PieceSize];
    private bool _isOver;
    private bool _isPeeked;

    public string? Fault { get; private set; }

    /// <summary>True if there was no text at all.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>Looks at the first item; null if there is none.</summary>
    public async ValueTask<StateDumpItem?> PeekAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<StateDumpItem>? items = await NextAsync(cancellationToken);
        _isPeeked = items is not null;
        return items?[0];
    }

    public async ValueTask<IReadOnlyList<StateDumpItem>?> NextAsync(CancellationToken cancellationToken)
    {
        if (_isPeeked)
        {
            _isPeeked = false;
            return _items;
        }

        _items.Clear();
        while (_items.Count == 0 && !_isOver)
        {
            int size = await read(_piece, cancellationToken);
            IsEmpty &= size == 0;
            Fault = _dump.Read(_piece.AsSpan(0, size), isLast: size == 0, _items);
            _isOver = size == 0 || Fault is not null;
        }

        return _items.Count > 0 ? _items : null;
    }
}
