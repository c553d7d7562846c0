using OpSync.Storage.Payloads;

namespace OpSync.Storage.Sqlite;

/// <summary>Reads an entire block store and checks its consistency.</summary>
internal sealed class BlockStoreIntegrityCheck(Database database, PayloadFiles files)
{
    /// <summary>Returns the first problem found, or null.</summary>
    public string? Run()
    {
        if (database.CheckStructure() is { } damage) return damage;
        long unmatched = database.Scalar("""
            SELECT count(*) FROM (SELECT number, hash, block FROM canonical UNION ALL SELECT number, hash, block FROM side) i
            LEFT JOIN blocks b ON b.id = i.block WHERE b.number IS NOT i.number OR b.hash IS NOT i.hash
            """);
        if (unmatched > 0) return $"{unmatched} index entries do not match their block";
        return new BlockQueries(database).IsOld ? null : CheckRuns() ?? CheckPayloads();
    }

    private string? CheckRuns()
    {
        Statement rows = database.Prepare("SELECT number, number, rank, parent, hash FROM canonical ORDER BY number");
        Statement runs = database.Prepare("SELECT first, last, rank, parent, hash FROM runs ORDER BY first");
        Run? open = null;
        bool isRight = true;
        while (isRight && rows.Step())
        {
            Run next = Sqlite.Run.Read(rows);
            if (open is { } run && run.IsFollowedBy(next))
            {
                open = run with { Last = next.Last, Hash = next.Hash };
            }
            else
            {
                isRight = open is null || (runs.Step() && Sqlite.Run.Read(runs) == open);
                open = next;
            }
        }

        isRight = isRight && (open is null || (runs.Step() && Sqlite.Run.Read(runs) == open)) && !runs.Step();
        rows.Reset();
        runs.Reset();
        return isRight ? null : $"the runs do not match the index from height {open?.First} on";
    }

    private string? CheckPayloads()
    {
        Statement blocks = database.Prepare(
            "SELECT file, place, length, hash, number FROM blocks WHERE file > 0 ORDER BY file, place");
        IEnumerator<(PayloadEntry Entry, long End)>? scan = null;
        long filesId = database.Scalar("SELECT value FROM meta WHERE name = 'files_id'");
        int open = 0;
        try
        {
            while (blocks.Step())
            {
                PayloadLocation place = new((int)blocks.Int64(0), blocks.Int64(1), (int)blocks.Int64(2));
                if (open != place.File)
                {
                    scan?.Dispose();
                    if (!File.Exists(files.PathOf(place.File))) return $"{files.PathOf(place.File)} is missing";
                    scan = PayloadScan.Read(files.PathOf(place.File), open = place.File, 0, filesId).GetEnumerator();
                }

                bool isFound = false;
                while (!isFound && scan!.MoveNext()) isFound = scan.Current.Entry.Location.Offset >= place.Offset;
                if (!isFound || scan!.Current.Entry.Location != place || scan.Current.Entry.Item.Block.Hash != blocks.Hash(3))
                    return $"{files.PathOf(place.File)} does not hold block {blocks.UInt64(4)}";
            }

            return null;
        }
        finally
        {
            scan?.Dispose();
            blocks.Reset();
        }
    }
}
