using OpSync.Storage.Schema;

namespace OpSync.Storage.Sqlite;

/// <summary>The one connection of state.db. Lives on the state thread, which reads and writes in batches of one commit.</summary>
internal sealed class StateConnection : IDisposable
{
    private readonly Database _database;
    private readonly Statement _read;
    private readonly Statement _write;
    private readonly Statement _clear;
    private readonly Statement _nextVersion;
    private readonly Statement _writeReminder;
    private readonly Statement _deleteReminder;
    private readonly Statement _grainReminders;
    private readonly Statement _allReminders;
    private bool _isExclusive;

    /// <param name="isDiskFull">
    /// True to keep the WAL index in memory instead of in a file. Other processes, such as a backup, cannot read the database
    /// until the disk has space again.
    /// </param>
    public StateConnection(string file, StorageOptions options, bool isDiskFull = false)
    {
        const string where = "grain_type = ?1 AND grain_key = ?2 AND name = ?3";
        const string reminderColumns = "grain_type, grain_key, name, start_ticks, period_ticks";
        _database = Database.OpenWriter(file, options.BusyTimeout);
        try
        {
            _isExclusive = isDiskFull;
            if (_isExclusive) _database.Execute("PRAGMA locking_mode = EXCLUSIVE");
            StateSchema.Definition.Check(_database);
            if (isDiskFull) StateSchema.ReadAllRows(_database);   // the caller could not open the file to inspect it
            _database.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -4096");
            StateSchema.Definition.Migrate(_database);
            _read = _database.Prepare($"SELECT version, payload FROM state WHERE {where}");
            _write = _database.Prepare("INSERT OR REPLACE INTO state VALUES (?1, ?2, ?3, ?4, ?5)");
            _clear = _database.Prepare($"DELETE FROM state WHERE {where}");
            _nextVersion = _database.Prepare("UPDATE counter SET version = version + 1 RETURNING version");
            _writeReminder = _database.Prepare(
                $"INSERT INTO reminders ({reminderColumns}) VALUES (?1, ?2, ?3, ?4, ?5)");
            _deleteReminder = _database.Prepare($"DELETE FROM reminders WHERE {where}");
            _grainReminders = _database.Prepare(
                $"SELECT {reminderColumns} FROM reminders WHERE grain_type = ?1 AND grain_key = ?2 ORDER BY name");
            _allReminders = _database.Prepare($"SELECT {reminderColumns} FROM reminders ORDER BY grain_type, grain_key, name");
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    public void Dispose() => _database.Dispose();

    public ChainIdentity ReadIdentity() => SchemaDefinition.ReadIdentity(_database);

    public void Transact(Action work)
    {
        if (_isExclusive && !DiskFull.IsOutOfSpace(Path.GetDirectoryName(_database.File)!))
        {
            // SQLite releases the exclusive lock only outside WAL mode.
            _database.Execute("PRAGMA journal_mode = DELETE; PRAGMA locking_mode = NORMAL; PRAGMA journal_mode = WAL");
            _isExclusive = false;
        }

        _database.Transact(work);
    }

    public StateRow? Read(StateKey key) => Bind(_read, key).First(static r => new StateRow(r.Int64(0), r.Blob(1).ToArray()));

    public StateChange Write(StateKey key, long? expectedVersion, byte[] payload)
    {
        long? stored = VersionOf(key);
        if (stored != expectedVersion) return new StateChange(false, stored);
        long version = _nextVersion.First(static r => r.Int64(0));
        Bind(_write, key).Bind(4, version).Bind(5, payload).Run();
        return new StateChange(true, version);
    }

    public StateChange Clear(StateKey key, long? expectedVersion)
    {
        long? stored = VersionOf(key);
        if (stored != expectedVersion) return new StateChange(false, stored);
        if (stored is not null) Bind(_clear, key).Run();
        return new StateChange(true, null);
    }

    public bool WriteReminder(StoredReminder reminder)
    {
        bool isNew = !DeleteReminder(reminder.Key);
        Bind(_writeReminder, reminder.Key).Bind(4, reminder.Start.UtcTicks).Bind(5, reminder.Period.Ticks).Run();
        return isNew;
    }

    public IReadOnlyList<StoredReminder> ReadReminders(string grainType, string grainKey) =>
        Reminders(_grainReminders.Bind(1, grainType).Bind(2, grainKey));

    public IReadOnlyList<StoredReminder> ReadReminders() => Reminders(_allReminders);

    public bool DeleteReminder(StateKey key)
    {
        Bind(_deleteReminder, key).Run();
        return _database.Changes > 0;
    }

    /// <returns>The number of grains whose state and reminders were deleted.</returns>
    public int DeleteGrains(Func<GrainId, bool> isSelected)
    {
        const string where = "grain_type = ?1 AND grain_key = ?2";
        (string Type, string Key)[] grains =
        [
            .. _database.Prepare("SELECT grain_type, grain_key FROM state UNION SELECT grain_type, grain_key FROM reminders")
                .List(static r => (Type: r.Text(0), Key: r.Text(1))).Where(g => isSelected(GrainId.Create(g.Type, g.Key))),
        ];
        foreach (string table in (string[])["state", "reminders"])
        {
            Statement delete = _database.Prepare($"DELETE FROM {table} WHERE {where}");
            foreach ((string type, string key) in grains) delete.Bind(1, type).Bind(2, key).Run();
        }

        return grains.Length;
    }

    private long? VersionOf(StateKey key) => Bind(_read, key).First<long?>(static r => r.Int64(0));

    private static List<StoredReminder> Reminders(Statement select) => select.List(static r => new StoredReminder(
        new StateKey(r.Text(0), r.Text(1), r.Text(2)), new DateTimeOffset(r.Int64(3), TimeSpan.Zero),
        TimeSpan.FromTicks(r.Int64(4))));

    private static Statement Bind(Statement statement, StateKey key) =>
        statement.Bind(1, key.GrainType).Bind(2, key.GrainKey).Bind(3, key.Name);
}
