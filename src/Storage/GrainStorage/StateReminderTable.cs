using System.Globalization;

namespace OpSync.Storage.GrainStorage;

/// <summary>Stores the reminders of a standalone silo in an <see cref="IStateStore"/>.</summary>
public sealed class StateReminderTable(IStateStore store) : IReminderTable
{
    public async Task<ReminderTableData> ReadRows(GrainId grainId)
    {
        StateKey key = Key(grainId, "");
        return new ReminderTableData((await store.ReadRemindersAsync(key.GrainType, key.GrainKey, CancellationToken.None)
            .ConfigureAwait(false)).Select(Entry));
    }

    public async Task<ReminderTableData> ReadRows(uint begin, uint end) =>
        new((await store.ReadRemindersAsync(CancellationToken.None).ConfigureAwait(false))
            .Select(Entry).Where(e => IsBetween(e.GrainId.GetUniformHashCode(), begin, end)));

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        (await ReadRows(grainId).ConfigureAwait(false)).Reminders.FirstOrDefault(e => e.ReminderName == reminderName);

    public async Task<string?> UpsertRow(ReminderEntry entry)
    {
        StoredReminder row = new(
            Key(entry.GrainId, entry.ReminderName), new DateTimeOffset(entry.StartAt, TimeSpan.Zero), entry.Period);
        await store.WriteReminderAsync(row, CancellationToken.None).ConfigureAwait(false);
        return Tag(row);
    }

    public async Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        await ReadRow(grainId, reminderName).ConfigureAwait(false) is { } row && row.ETag == eTag
        && await store.DeleteReminderAsync(Key(grainId, reminderName), CancellationToken.None).ConfigureAwait(false);

    public async Task TestOnlyClearTable()
    {
        foreach (StoredReminder row in await store.ReadRemindersAsync(CancellationToken.None).ConfigureAwait(false))
            await store.DeleteReminderAsync(row.Key, CancellationToken.None).ConfigureAwait(false);
    }

    private static StateKey Key(GrainId grainId, string name) => new(grainId.Type.ToString()!, grainId.Key.ToString()!, name);

    private static ReminderEntry Entry(StoredReminder row) => new()
    {
        GrainId = GrainId.Create(row.Key.GrainType, row.Key.GrainKey),
        ReminderName = row.Key.Name,
        StartAt = row.Start.UtcDateTime,
        Period = row.Period,
        ETag = Tag(row),
    };

    /// <summary>Derives the ETag from the row's content.</summary>
    private static string Tag(StoredReminder row) =>
        string.Create(CultureInfo.InvariantCulture, $"{row.Start.UtcTicks}/{row.Period.Ticks}");

    /// <summary>True if a hash is in (begin, end] on the ring. Equal bounds cover the whole ring.</summary>
    private static bool IsBetween(uint hash, uint begin, uint end) =>
        begin < end ? hash > begin && hash <= end : hash > begin || hash <= end;
}
