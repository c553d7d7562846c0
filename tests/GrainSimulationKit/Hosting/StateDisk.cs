using OpSync.Contracts.Storing;
using Orleans.Storage;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>What grains have written, and their reminders. It outlives the process.</summary>
public sealed class StateDisk(EventScheduler agenda, FaultInjector chance)
{
    private readonly Dictionary<GrainId, Row> _rows = [];
    private long _tags;

    /// <summary>The name of each grain's reminder.</summary>
    public Dictionary<GrainId, string> Reminders { get; } = [];

    /// <summary>Types of grains whose states cannot be written now.</summary>
    public HashSet<string> Unwritable { get; } = [];

    /// <summary>Writes so far, by the type of the grain.</summary>
    public Dictionary<string, int> Writes { get; } = [];

    /// <summary>Puts a state there, as another version or another activation has written it.</summary>
    public void Put(GrainId grain, int version, byte[] json) => _rows[grain] = new Row(version, json, ++_tags);

    /// <summary>The state of a grain, as Orleans hands it to a new activation.</summary>
    public IPersistentState<StateBlob> Read(GrainId grain) => new GrainState(this, grain, _rows.GetValueOrDefault(grain));

    /// <summary>Sets a grain's reminder. It is a write of its own, so a crash can come between the state and it.</summary>
    /// <param name="name">Null to delete it.</param>
    internal Task RemindAsync(GrainId grain, string? name) => ChangeAsync(chance.OfWrite(), () =>
    {
        if (name is null) Reminders.Remove(grain);
        else Reminders[grain] = name;
        return true;
    });

    /// <summary>Replaces a row, unless somebody else has done so since it was read.</summary>
    /// <param name="next">Null to delete it.</param>
    private Task WriteAsync(GrainId grain, Row? expected, Row? next)
    {
        string type = $"{grain.Type}";
        return ChangeAsync(Unwritable.Contains(type) ? Fate.Refused : chance.OfWrite(), () =>
        {
            if (_rows.GetValueOrDefault(grain)?.Tag != expected?.Tag) return false;
            if (next is null) _rows.Remove(grain);
            else _rows[grain] = next;
            Writes[type] = Writes.GetValueOrDefault(type) + 1;
            return true;
        });
    }

    /// <param name="change">Gives false if somebody else was quicker.</param>
    private Task ChangeAsync(Fate fate, Func<bool> change)
    {
        TaskCompletionSource done = new();
        agenda.After(fate == Fate.Late ? chance.LateTime() : chance.CallTime(), () =>
        {
            bool isDone = fate is not (Fate.Refused or Fate.Lost) && change();
            if (fate is not (Fate.Usual or Fate.Late)) done.SetException(new OrleansException("The state cannot be written."));
            else if (!isDone) done.SetException(new InconsistentStateException("Somebody else has written."));
            else done.SetResult();
        });
        return done.Task;
    }

    private sealed record Row(int Version, byte[] Json, long Tag);

    private sealed class GrainState(StateDisk disk, GrainId grain, Row? row) : IPersistentState<StateBlob>
    {
        private Row? _row = row;

        public StateBlob State { get; set; } = new() { Version = row?.Version ?? 0, Json = row?.Json ?? [] };

        public string Etag => $"{_row?.Tag}";

        public bool RecordExists => _row is not null;

        public Task WriteStateAsync() => ReplaceAsync(new Row(State.Version, State.Json, ++disk._tags));

        public Task ClearStateAsync() => ReplaceAsync(null);

        public Task ReadStateAsync() => throw new NotSupportedException("A grain reads its state once.");

        private async Task ReplaceAsync(Row? next)
        {
            await disk.WriteAsync(grain, _row, next);
            _row = next;
        }
    }
}
