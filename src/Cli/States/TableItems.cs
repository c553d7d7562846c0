using OpSync.Codec.StateTrie;
using OpSync.Hosting;

namespace OpSync.Cli.States;

/// <summary>Assembles a state from the tables of a stopped op-reth.</summary>
/// <remarks>
/// All three tables are sorted by key, so they are merged one row at a time:
/// <code>
/// Bytecodes         c1 c2 c3 ...                 first, unchanged
/// HashedStorages    a1.s1 a1.s2 a4.s1 ...   ┐
/// HashedAccounts    a1 a2 a3 a4 ...         ┴►   a1.s1 a1.s2 a1  a2  a3  a4.s1 a4 ...
/// </code>
/// A table may be split across several files, one page per file.
/// </remarks>
internal sealed class TableItems : IStateItems
{
    private const int ItemsMax = 4_096;

    private readonly Queue<TableRows> _accounts;
    private readonly Queue<TableRows> _slots;
    private readonly Queue<TableRows> _codes;
    private readonly List<StateDumpItem> _items = [];

    private TableItems(Queue<TableRows> accounts, Queue<TableRows> slots, Queue<TableRows> codes)
    {
        _accounts = accounts;
        _slots = slots;
        _codes = codes;
    }

    public string? Fault { get; private set; }

    /// <summary>Detects which table each file contains.</summary>
    /// <exception cref="UsageException">A file is not a table, or a table is missing.</exception>
    public static async Task<TableItems> OpenAsync(
        IEnumerable<(string Name, DumpItems Items)> files, CancellationToken cancellationToken)
    {
        List<(StateDumpItem First, TableRows Rows)> tables = [];
        foreach ((string name, DumpItems items) in files)
        {
            TableRows rows = new(items);
            if (await rows.PeekAsync(cancellationToken) is { } first)
            {
                if (!TableRows.IsRow(first))
                {
                    throw new UsageException(
                        $"'{name}' is not an op-reth table. A full state dump must be the only file specified.");
                }

                tables.Add((first, rows));
            }
            else if (!rows.IsEmpty)
            {
                throw new CommandFailedException($"'{name}': {rows.Fault}");
            }
        }

        Queue<TableRows> accounts = Of<StateDumpItem.Account>("HashedAccounts");
        Queue<TableRows> slots = Of<StateDumpItem.Slot>("HashedStorages");
        return new TableItems(accounts, slots, Of<StateDumpItem.Bytecode>("Bytecodes"));

        // Order pages by their first keys, regardless of file names.
        Queue<TableRows> Of<T>(string table)
        {
            IEnumerable<(StateDumpItem First, TableRows Rows)> own = tables.Where(static t => t.First is T);
            Queue<TableRows> pages = new(own.OrderBy(static t => TableRows.SortKeyOf(t.First)).Select(static t => t.Rows));
            return pages.Count > 0 ? pages : throw new UsageException(
                $"The table {table} is missing: "
                    + $"specify HashedAccounts, HashedStorages and Bytecodes together, as 'op-reth db list' "
                    + "prints them.");
        }
    }

    public async ValueTask<IReadOnlyList<StateDumpItem>?> NextAsync(CancellationToken cancellationToken)
    {
        _items.Clear();
        while (_items.Count < ItemsMax && Fault is null)
        {
            if (await PeekAsync(_codes, cancellationToken) is { } code)
            {
                Take(_codes, code);
                continue;
            }

            StateDumpItem? account = await PeekAsync(_accounts, cancellationToken);
            StateDumpItem? slot = await PeekAsync(_slots, cancellationToken);
            int order = (slot, account) switch
            {
                (null, _) => 1,
                (_, null) => -1,
                _ => TableRows.SortKeyOf(slot).Key.CompareTo(TableRows.SortKeyOf(account).Key),
            };
            if (Fault is not null || (account is null && slot is null)) break;
            if (order < 0)
            {
                Fault = $"HashedStorages has slots of the account with the key {TableRows.SortKeyOf(slot!).Key}, which "
                    + "HashedAccounts lacks: a page is missing, or the client ran between the commands.";
            }
            else if (order == 0)
            {
                Take(_slots, slot!);
            }
            else
            {
                Take(_accounts, account!);
            }
        }

        return _items.Count > 0 ? _items : null;
    }

    private void Take(Queue<TableRows> table, StateDumpItem row)
    {
        _items.Add(row);
        table.Peek().Skip();
    }

    private async ValueTask<StateDumpItem?> PeekAsync(Queue<TableRows> pages, CancellationToken cancellationToken)
    {
        while (pages.TryPeek(out TableRows? page))
        {
            if (await page.PeekAsync(cancellationToken) is { } row) return row;
            Fault ??= page.Fault;
            pages.Dequeue();
        }

        return null;
    }
}
