namespace OpSync.Storage;

/// <summary>
/// Stores grain state and reminders, independent of the database. Thread-safe. Writes are durable when they return.
/// </summary>
/// <remarks>
/// Infrastructure faults are <see cref="IOException"/>s. Versions are never reused for a key, so a row that was cleared and
/// rewritten cannot be mistaken for the one that a stale activation read.
/// </remarks>
public interface IStateStore
{
    /// <summary>Maximum size of one state. Grain state is small by design, and each write replaces all of it.</summary>
    const int PayloadMax = 8 << 20;

    /// <summary>The state of a grain, or null.</summary>
    ValueTask<StateRow?> ReadAsync(StateKey key, CancellationToken cancellationToken);

    /// <summary>Writes if the stored version is <paramref name="expectedVersion"/>.</summary>
    /// <param name="expectedVersion">Null to write only if nothing is stored.</param>
    /// <param name="payload">At most <see cref="PayloadMax"/> bytes. Must not change until the call returns.</param>
    /// <param name="cancellationToken">Honored until the write starts.</param>
    ValueTask<StateChange> WriteAsync(StateKey key, long? expectedVersion, byte[] payload, CancellationToken cancellationToken);

    /// <summary>Removes the state if the stored version is <paramref name="expectedVersion"/> (null: it is absent).</summary>
    ValueTask<StateChange> ClearAsync(StateKey key, long? expectedVersion, CancellationToken cancellationToken);

    /// <summary>Creates or replaces a reminder.</summary>
    /// <returns>True if it is new.</returns>
    ValueTask<bool> WriteReminderAsync(StoredReminder reminder, CancellationToken cancellationToken);

    /// <summary>All reminders of a grain, by name.</summary>
    ValueTask<IReadOnlyList<StoredReminder>> ReadRemindersAsync(
        string grainType, string grainKey, CancellationToken cancellationToken);

    ValueTask<IReadOnlyList<StoredReminder>> ReadRemindersAsync(CancellationToken cancellationToken);

    /// <summary>Deletes a reminder.</summary>
    /// <returns>True if there was one.</returns>
    ValueTask<bool> DeleteReminderAsync(StateKey key, CancellationToken cancellationToken);
}
