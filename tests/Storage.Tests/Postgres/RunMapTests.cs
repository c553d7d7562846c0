using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Incrementally updated runs match a scan of all rows.</summary>
public sealed class RunMapTests
{
    private const int Heights = 40;

    private static readonly TestChain[] Chains = [new(1), new(2)];
    private static readonly TrustRank[] Ranks = [TrustRank.None, TrustRank.Caller, TrustRank.Signed];

    private readonly Dictionary<ulong, Row> _rows = [];

    private sealed record Row(Hash32 Hash, Hash32 Parent, TrustRank Rank, int Blocks);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Runs_match_a_row_scan_for_any_changes_and_any_queried_range(int seed)
    {
        Random random = Seeds.Create(seed);
        List<StoredRun> stored = [];
        List<BlockRange> notes = [];
        for (int round = 0; round < 3_000; round++)
        {
            if (random.Next(3) > 0) notes.Add(Change(random));
            BlockRange part = Span(random, Heights);
            if (random.Next(4) == 0)
            {
                // Some heights in the range are updated, and the rest stay marked as changed.
                ChangedSpans changes = new(notes.Where(n => n.Overlaps(part)).Order(), part, gapMax: 2);
                RunMap runs = new(stored);
                Renew(runs, changes.Take((ulong)random.Next(1, Heights), random.Next(1, 3)));
                notes = [.. notes.Where(n => !n.Overlaps(part)), .. changes.Remaining];
            }

            Assert.Equal(Walk(part), Look(part, stored, notes));
        }
    }

    private static BlockRange Span(Random random, int lengthMax)
    {
        ulong first = (ulong)random.Next(Heights);
        return new BlockRange(first, Math.Min(first + (ulong)random.Next(lengthMax), Heights - 1));
    }

    /// <summary>Changes the rows of a few heights.</summary>
    private BlockRange Change(Random random)
    {
        BlockRange span = Span(random, random.Next(2) == 0 ? 2 : 12);
        TestChain chain = Chains[random.Next(2)];
        TrustRank rank = Ranks[random.Next(3)];
        int blocks = random.Next(4) == 0 ? 2 : 1;
        bool isGone = random.Next(4) == 0;
        for (ulong number = span.First; number <= span.Last; number++)
        {
            if (isGone) _rows.Remove(number);
            else _rows[number] = new Row(chain.Hash(number), number == 0 ? default : chain.Hash(number - 1), rank, blocks);
        }

        return span;
    }

    private void Renew(RunMap runs, IEnumerable<BlockRange> spans)
    {
        foreach (BlockRange span in spans)
        {
            BlockRange window = new(span.First == 0 ? 0 : span.First - 1, span.Last + 1);
            runs.Replace(window, Walk(window));
        }
    }

    private List<StoredRun> Look(BlockRange part, List<StoredRun> stored, List<BlockRange> notes)
    {
        RunMap runs = new([.. stored]);
        ChangedSpans changes = new(notes.Where(n => n.Overlaps(part)).Order(), part, gapMax: 2);
        while (changes.Take(7, 2) is { Count: > 0 } spans) Renew(runs, spans);
        Dictionary<ulong, (Hash32 Hash, Hash32 Parent)> ends = [];
        foreach (ulong number in (ulong[])[part.First, part.Last])
            if (_rows.TryGetValue(number, out Row? row)) ends[number] = (row.Hash, row.Parent);
        return runs.Clip(part, ends);
    }

    /// <summary>The runs of a part, height by height.</summary>
    private List<StoredRun> Walk(BlockRange part)
    {
        List<StoredRun> runs = [];
        for (ulong number = part.First; number <= part.Last; number++)
        {
            if (!_rows.TryGetValue(number, out Row? row)) continue;
            if (runs.Count > 0 && runs[^1] is var below && below.Range.Last + 1 == number && below.LastHash == row.Parent
                && (below.Rank, below.Blocks) == (row.Rank, row.Blocks))
            {
                runs[^1] = below with { Range = new BlockRange(below.Range.First, number), LastHash = row.Hash };
            }
            else
            {
                runs.Add(new StoredRun(new BlockRange(number, number), row.Rank, row.Blocks, row.Hash, row.Parent));
            }
        }

        return runs;
    }
}
