namespace OpSync.Storage.Sqlite;

/// <summary>
/// The block hash index of older versions, with one run per 16,384 blocks. A lookup has to search every run, so the runs are
/// migrated into <see cref="HashIndex"/>, one at a time.
/// </summary>
internal sealed class LegacyHashIndex(Database database, HashIndex index)
{
    private readonly Statement _run = database.Prepare("SELECT run FROM hash_runs ORDER BY run LIMIT 1");

    // Entries may have outlived their block.
    private readonly Statement _entries = database.Prepare(
        "SELECT h.prefix, h.block FROM old_hashes h CROSS JOIN blocks b WHERE h.run = ?1 AND b.id = h.block");

    private readonly Statement _drop = database.Prepare("DELETE FROM old_hashes WHERE run = ?1");
    private readonly Statement _forget = database.Prepare("DELETE FROM hash_runs WHERE run = ?1");

    /// <summary>Moves a run.</summary>
    /// <returns>False if there is none.</returns>
    public bool Move()
    {
        if (_run.First<long?>(static r => r.Int64(0)) is not { } run) return false;
        database.Transact(() =>
        {
            index.Load();
            foreach ((long prefix, long block) in _entries.Bind(1, run).List(static r => (r.Int64(0), r.Int64(1))))
                index.Add(prefix, block);
            index.Save();
            _drop.Bind(1, run).Run();
            _forget.Bind(1, run).Run();
        });
        return true;
    }
}
