using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Cli.States;

/// <summary>Reads the rows of one of op-reth's tables, one after the other, out of one file.</summary>
internal sealed class TableRows(DumpItems file)
{
    private IReadOnlyList<StateDumpItem> _rows = [];
    private int _next;

    public string? Fault => file.Fault;

    /// <summary>True if the file has no text: a page behind the last row.</summary>
    public bool IsEmpty => file.IsEmpty;

    /// <summary>Looks at the next row; null at the end, or where something is wrong.</summary>
    public async ValueTask<StateDumpItem?> PeekAsync(CancellationToken cancellationToken)
    {
        if (_next == _rows.Count) (_rows, _next) = (await file.NextAsync(cancellationToken) ?? [], 0);
        return _next < _rows.Count ? _rows[_next] : null;
    }

    /// <summary>Goes on to the row behind the one that was looked at.</summary>
    public void Skip() => _next++;

    /// <summary>True for what stands in a table, and in no dump.</summary>
    public static bool IsRow(StateDumpItem item) =>
        item is StateDumpItem.Bytecode or StateDumpItem.Slot { Owner: not null } or StateDumpItem.Account { HasSeparateCode: true };

    /// <summary>Where a row stands in its table.</summary>
    public static (Hash32 Key, Hash32 Slot) SortKeyOf(StateDumpItem row) => row switch
    {
        StateDumpItem.Account account => (account.Key, default),
        StateDumpItem.Slot { Owner: { } owner } slot => (owner, slot.Key),
        StateDumpItem.Bytecode code => (code.Hash, default),
        _ => default,
    };
}
