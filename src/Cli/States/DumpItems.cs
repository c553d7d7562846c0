using OpSync.Codec.StateTrie;

namespace OpSync.Cli.States;

/// <summary>A stream of world state items. Each account's slots precede the account.</summary>
internal interface IStateItems
{
    /// <summary>The error in the input, or null.</summary>
    string? Fault { get; }

    /// <summary>Returns the next items, valid until the next call, or null at the end or on an error.</summary>
    ValueTask<IReadOnlyList<StateDumpItem>?> NextAsync(CancellationToken cancellationToken);
}

/// <summary>Parses a state dump or an op-reth table.</summary>
/// <param name="read">Reads the next bytes of the input; returns 0 at the end.</param>
internal sealed class DumpItems(Func<Memory<byte>, CancellationToken, ValueTask<int>> read) : IStateItems
{
    private const int PieceSize = 64 << 10;

    private readonly StateDumpReader _dump = new();
    private readonly List<StateDumpItem> _items = [];
    private readonly byte[] _piece = new byte[PieceSize];
    private bool _isOver;
    private bool _isPeeked;

    public string? Fault { get; private set; }

    /// <summary>True if the input was empty.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>Returns the first item without consuming it, or null if there is none.</summary>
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
