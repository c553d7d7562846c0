using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;

namespace OpSync.Modules.Fleet.Restarts;

/// <summary>Counts the process restarts of the nodes whose recovery a rolling restart awaits.</summary>
internal sealed class NodeRestartCounter(IProcessRestartDetector detector, IGrainFactory grains) : IDisposable
{
    private readonly Dictionary<string, MonitoredProcess> _entries = [];

    public int CountOf(string name) => _entries.GetValueOrDefault(name)?.Count ?? 0;

    /// <summary>Monitors exactly these nodes, and retries those whose settings could not be read.</summary>
    public void Monitor(string[] names)
    {
        foreach (string name in _entries.Keys.Except(names).ToArray())
        {
            _entries[name].Dispose();
            _entries.Remove(name);
        }

        foreach (string name in names)
        {
            if (!_entries.TryGetValue(name, out MonitoredProcess? entry))
            {
                entry = new MonitoredProcess();
                _entries.Add(name, entry);
            }

            if (!entry.Running.IsCompleted) continue;
            entry.Running = RunAsync(name, entry.Increment, entry.Stop);
            entry.Running.Ignore();
        }
    }

    public void Dispose() => Monitor([]);

    private async Task RunAsync(string name, Action onRestart, CancellationToken stop)
    {
        if (await grains.GetNode(name).GetOverrides() is not { } node) return;
        await detector.RunAsync(NodePorts.AddressOf(node.Setup), onRestart, stop);
    }

    private sealed class MonitoredProcess : IDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private int _count;

        public Task Running { get; set; } = Task.CompletedTask;

        public CancellationToken Stop => _stop.Token;

        public int Count => Volatile.Read(ref _count);

        public void Increment() => Interlocked.Increment(ref _count);

        public void Dispose()
        {
            _stop.Cancel();
            _stop.Dispose();
        }
    }
}
