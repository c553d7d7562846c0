using OpSync.Codec.Primitives;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// Maintains the table <c>runs</c>: maximal runs of linked canonical blocks of one rank. Queries read only a few of its rows,
/// however long the chain is.
/// </summary>
/// <remarks>
/// It is changed in only one way: after rows of <c>canonical</c> change, <c>Refresh</c> rebuilds the runs of those heights in the
/// same transaction.
/// </remarks>
internal sealed class RunTable
{
    /// <summary>
    /// Changed heights at most this far apart are refreshed together, because reading a few rows costs less than another refresh.
    /// </summary>
    private const ulong GapMax = 16;

    private readonly Database _database;
    private readonly Statement _at;
    private readonly Statement _links;
    private readonly Statement _insert;
    private readonly Statement _delete;
    private readonly Statement _entry;

    public RunTable(Database database)
    {
        _database = database;
        _at = database.Prepare("SELECT first, last, rank, parent, hash FROM runs WHERE first <= ?1 ORDER BY first DESC LIMIT 1");
        _links = database.Prepare(
            "SELECT number, number, rank, parent, hash FROM canonical WHERE number BETWEEN ?1 AND ?2 ORDER BY number");
        _insert = database.Prepare("INSERT INTO runs (first, last, rank, parent, hash) VALUES (?1, ?2, ?3, ?4, ?5)");
        _delete = database.Prepare("DELETE FROM runs WHERE first BETWEEN ?1 AND ?2");
        _entry = database.Prepare("SELECT parent, hash FROM canonical WHERE number = ?1");
    }

    /// <summary>Rebuilds the runs of changed heights.</summary>
    /// <param name="numbers">
    /// Heights whose row in <c>canonical</c> was inserted, deleted or updated, in any order. Sorted in place.
    /// </param>
    public void Refresh(List<ulong> numbers)
    {
        numbers.Sort();
        for (int i = 0, next; i < numbers.Count; i = next)
        {
            next = i + 1;
            while (next < numbers.Count && numbers[next] - numbers[next - 1] <= GapMax) next++;
            Refresh(numbers[i], numbers[next - 1]);
        }
    }

    /// <summary>Rebuilds the runs of a span of heights.</summary>
    public void Refresh(ulong first, ulong last)
    {
        // Keep the parts of overlapping runs that are outside the span.
        Run? below = first == 0 ? null : At(first - 1);
        Run? above = At(last);
        if (below is { } b)
        {
            if (b.Last + 1 < first) below = null;
            else if (b.Last >= first) below = b with { Last = first - 1, Hash = Entry(first - 1).Hash };
        }

        above = above is { } a && a.Last > last ? a with { First = last + 1, Parent = Entry(last + 1).Parent } : At(last + 1);
        if (above?.First != last + 1) above = null;
        _delete.Bind(1, (long)(below?.First ?? first)).Bind(2, (long)(above?.First ?? last)).Run();

        Run? open = below;
        _links.Bind(1, (long)first).Bind(2, (long)last);
        List<Run> found = [];
        while (_links.Step()) Take(Run.Read(_links));
        _links.Reset();
        if (above is { } rest) Take(rest);
        if (open is { } end) found.Add(end);
        foreach (Run run in found) Insert(run);

        void Take(in Run next)
        {
            if (open is { } run)
            {
                if (run.IsFollowedBy(next))
                {
                    open = run with { Last = next.Last, Hash = next.Hash };
                    return;
                }

                found.Add(run);
            }

            open = next;
        }
    }

    /// <summary>Fills the table from an index that an older version wrote.</summary>
    public void Fill()
    {
        if (_database.Scalar("SELECT EXISTS (SELECT 1 FROM runs)") == 1) return;
        Refresh(0, (ulong)_database.Scalar("SELECT max(number) FROM canonical"));
    }

    private void Insert(in Run run) => _insert.Bind(1, (long)run.First).Bind(2, (long)run.Last).Bind(3, run.Rank)
        .Bind(4, run.Parent.Bytes).Bind(5, run.Hash.Bytes).Run();

    /// <summary>The run with the highest start up to a height.</summary>
    private Run? At(ulong number) => _at.Bind(1, (long)number).First<Run?>(static r => Run.Read(r));

    private (Hash32 Parent, Hash32 Hash) Entry(ulong number) =>
        _entry.Bind(1, (long)number).First<(Hash32, Hash32)?>(static r => (r.Hash(0), r.Hash(1)))
        ?? throw Run.WithoutRow(_database, number);
}
