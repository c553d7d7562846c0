using OpSync.Libp2p.Identity;

namespace OpSync.Hosting.Reload;

/// <summary>Detects that the identity key in use is no longer in its file. It is read only at startup.</summary>
/// <param name="running">The identity with which the process started.</param>
internal sealed class KeyFileMonitor(string path, PeerId running, TimeProvider time)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private Task _check = Task.CompletedTask;
    private volatile bool _isLost;
    private long? _checkedAt;

    /// <summary>Returns the problem that the last finished check found, or null. It never waits for a disk that hangs.</summary>
    public string? Poll()
    {
        if (_check.IsCompleted && (_checkedAt is not { } at || time.GetElapsedTime(at) >= Period))
        {
            _checkedAt = time.GetTimestamp();
            _check = Task.Run(Check);
        }

        return !_isLost ? null
            : $"The key file {path} no longer has the key in use. After a restart, OpSync may be unable to decrypt the nodes "
                + "that a command added. Restore the file from a backup.";
    }

    private void Check()
    {
        bool isLoaded = PeerIdentity.TryLoad(path, out PeerIdentity? stored, out _);
        using (stored) _isLost = !isLoaded || !stored!.Id.Equals(running);
    }
}
