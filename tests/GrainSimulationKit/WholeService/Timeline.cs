using OpSync.Contracts.Monitoring;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Records the operator's commands, and each change in what the instances and the sidecars report.</summary>
internal sealed class Timeline(ServiceWorld world)
{
    private readonly Dictionary<(object Where, object What), object?> _last = [];
    private readonly List<string> _lines = [];

    public int Count => _lines.Count;

    public void Add(string text) => _lines.Add($"  {world.Now,4} s  {text}");

    /// <summary>Returns the last lines before a position.</summary>
    public string Before(int position, int lines) => string.Join('\n', _lines.Take(position).TakeLast(lines));

    public void OnSecond()
    {
        foreach (Instance instance in world.Instances)
        {
            if (HasChanged(instance, nameof(instance.IsListening), instance.IsListening))
                Add($"{instance} is {(instance.IsListening ? "up" : "down")}");
            if (instance.IsListening) RecordViews(instance);
        }

        foreach ((Replica replica, Sidecar sidecar) in world.Sidecars)
        {
            if (HasChanged(sidecar, replica, sidecar.Status)) Add($"sidecar of {replica.Name}: {sidecar.Status}");
        }
    }

    private void RecordViews(Instance instance)
    {
        foreach ((Replica replica, ReplicaView view) in instance.Views)
        {
            object shown = (view.FailOpenCheck?.Status, view.Status?.State, view.Status?.Driver, view.Status?.DrivenBy);
            if (!HasChanged(instance, replica, shown)) continue;

            Add($"{instance}: {replica.Name} at {replica.Model.Head.Number} of {replica.Chain.Tip.Number}: "
                + $"{view.FailOpenCheck?.Status}, {view.Status?.State}, driver {view.Status?.Driver} {view.Status?.DrivenBy}. "
                + view.Status?.Text);
        }

        Incident[] warnings = [.. instance.Warnings];
        if (HasChanged(instance, nameof(instance.Warnings), (warnings.Length, warnings.Sum(static i => i.Id))))
            Add($"{instance} warns of: {string.Join(", ", warnings.Select(static i => $"{i.Code} {i.Node}".TrimEnd()))}");
    }

    private bool HasChanged(object where, object what, object value)
    {
        if (value.Equals(_last.GetValueOrDefault((where, what)))) return false;

        _last[(where, what)] = value;
        return true;
    }
}
