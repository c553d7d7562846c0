using OpSync.Contracts.Storing;
using Orleans.Storage;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>Persisted grain state and reminders. Survives restarts.</summary>
internal sealed class StateDisk(EventScheduler scheduler, FaultInjector chance)
{
    private readonly Dictionary<GrainId, Row> _rows = [];
    private long _tags;

    /// <summary>The name of each grain's reminder.</summary>
    public Dictionary<GrainId, string> Reminders { get; } = [];

    /// <summary>Grain types whose state writes currently fail.</summary>
    public HashSet<string> Unwritable { get; } = [];

    /// <summary>Additional duration of state writes, by the type of the grain.</summary>
    public Dictionary<string, TimeSpan> Delays { get; } = [];

    /// <summary>Share of state writes that fail, half of them after they were stored.</summary>
    public double FailureShare { get; set; }

    /// <summary>When <see cref="FailureShare"/> last failed a write; or null.</summary>
    public TimeSpan? FailedAt { get; private set; }

    /// <summary>Writes so far, by the type of the grain.</summary>
    public Dictionary<string, int> Writes { get; } = [];

    public IEnumerable<GrainId> StoredGrains => _rows.Keys;

    /// <summary>Stores a state as if another version or activation had written it.</summary>
    public void Put(GrainId grain, int version, byte[] json) => _rows[grain] = new Row(version, json, ++_tags);

    /// <summary>Loses a grain's acknowledged writes.</summary>
    public void Forget(GrainId grain) => _rows.Remove(grain);

    /// <summary>Returns a grain's state as Orleans provides it to a new activation.</summary>
    public IPersistentState<StateBlob> Read(GrainId grain) => new GrainState(this, grain, _rows.GetValueOrDefault(grain));

    /// <summary>Sets a grain's reminder. This is a separate write, so a crash can occur between it and the state write.</summary>
    /// <param name="name">Null to delete the reminder.</param>
    internal Task RemindAsync(GrainId grain, string? name) => ChangeAsync(chance.OfWrite(), TimeSpan.Zero, () =>
    {
        if (name is null) Reminders.Remove(grain);
        else Reminders[grain] = name;
        return true;
    });

    /// <summary>Replaces a row unless it has changed since it was read.</summary>
    /// <param name="next">Null to delete the row.</param>
    private Task WriteAsync(GrainId grain, Row? expected, Row? next)
    {
        string type = $"{grain.Type}";
        return ChangeAsync(DrawFate(type), Delays.GetValueOrDefault(type), () =>
        {
            if (_rows.GetValueOrDefault(grain)?.Tag != expected?.Tag) return false;
            if (next is null) _rows.Remove(grain);
            else _rows[grain] = next;
            Writes[type] = Writes.GetValueOrDefault(type) + 1;
            return true;
        });
    }

    private Fate DrawFate(string grainType)
    {
        if (Unwritable.Contains(grainType)) return Fate.Refused;
        if (!chance.Roll(FailureShare)) return chance.OfWrite();
        FailedAt = scheduler.Now;
        return chance.Roll(0.5) ? Fate.Refused : Fate.Unanswered;
    }

    /// <param name="change">Returns false on a write conflict.</param>
    private Task ChangeAsync(Fate fate, TimeSpan delay, Func<bool> change)
    {
        TaskCompletionSource done = new();
        scheduler.After(delay + (fate == Fate.Late ? chance.LateTime() : chance.CallTime()), () =>
        {
            bool isDone = fate is not (Fate.Refused or Fate.Lost) && change();
            if (fate is not (Fate.Usual or Fate.Late)) done.SetException(new OrleansException("The state cannot be written."));
            else if (!isDone) done.SetException(new InconsistentStateException("Another writer changed the state."));
            else done.SetResult();
        });
        return done.Task;
    }

    private sealed record Row(int Version, byte[] Json, long Tag);

    private sealed class GrainState(StateDisk disk, GrainId grain, Row? row) : IPersistentState<StateBlob>
    {
        private Row? _row = row;

        public StateBlob State { get; set; } = ToBlob(row);

        public string Etag => $"{_row?.Tag}";

        public bool RecordExists => _row is not null;

        public Task WriteStateAsync() => ReplaceAsync(new Row(State.Version, State.Json, ++disk._tags));

        public Task ClearStateAsync() => ReplaceAsync(null);

        public Task ReadStateAsync()
        {
            _row = disk._rows.GetValueOrDefault(grain);
            State = ToBlob(_row);
            return Task.CompletedTask;
        }

        private static StateBlob ToBlob(Row? stored) => new() { Version = stored?.Version ?? 0, Json = stored?.Json ?? [] };

        private async Task ReplaceAsync(Row? next)
        {
            await disk.WriteAsync(grain, _row, next);
            _row = next;
        }
    }
}
