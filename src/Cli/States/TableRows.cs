using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Cli.States;

/// <summary>Reads the rows of an op-reth table sequentially from one file.</summary>
internal sealed class TableRows(DumpItems file)
{
    private IReadOnlyList<StateDumpItem> _rows = [];
    private int _next;

    public string? Fault => file.Fault;

    /// <summary>True if the file is empty, as for a page past the last row.</summary>
    public bool IsEmpty => file.IsEmpty;

    /// <summary>Returns the next row without consuming it, or null at the end or on an error.</summary>
    public async ValueTask<StateDumpItem?> PeekAsync(CancellationToken cancellationToken)
    {
        if (_next == _rows.Count)
        {
            _rows = await file.NextAsync(cancellationToken) ?? [];
            _next = 0;
        }

        return _next < _rows.Count ? _rows[_next] : null;
    }

    /// <summary>Advances past the peeked row.</summary>
    public void Skip() => _next++;

    /// <summary>True for items that occur only in tables, not in dumps.</summary>
    public static bool IsRow(StateDumpItem item) =>
        item is StateDumpItem.Bytecode or StateDumpItem.Slot { Owner: not null }
            or StateDumpItem.Account { HasSeparateCode: true };

    /// <summary>Returns a row's sort key within its table.</summary>
    public static (Hash32 Key, Hash32 Slot) SortKeyOf(StateDumpItem row) => row switch
    {
        StateDumpItem.Account account => (account.Key, default),
        StateDumpItem.Slot { Owner: { } owner } slot => (owner, slot.Key),
        StateDumpItem.Bytecode code => (code.Hash, default),
        StateDumpItem.Root or StateDumpItem.Slot => default,
    };
}
