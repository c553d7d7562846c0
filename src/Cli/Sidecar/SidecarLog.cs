using System.Collections.Concurrent;
using OpSync.Cli.Output;

namespace OpSync.Cli.Sidecar;

/// <summary>Writes a line to stderr when the status of a subject changes, because the sidecar polls every second.</summary>
internal sealed class SidecarLog(TimeProvider time)
{
    private readonly ConcurrentDictionary<string, string> _statuses = new();

    public void Report(string subject, string status)
    {
        if (_statuses.GetValueOrDefault(subject) == status) return;
        _statuses[subject] = status;
        Terminal.WriteError(Terminal.Clean($"{time.GetUtcNow():u} {subject}: {status}"));
    }
}
