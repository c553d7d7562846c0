using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;

namespace OpSync.Hosting.Reload;

/// <summary>Detects that keys in use are no longer in their files. They are read only at startup.</summary>
/// <param name="check">Reads the files, and returns the problem or null.</param>
internal sealed class KeyFileMonitor(Func<string?> check, TimeProvider time)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private Task _check = Task.CompletedTask;
    private volatile string? _problem;
    private long? _checkedAt;

    /// <summary>Returns the problem that the last finished check found, or null. It never waits for a disk that hangs.</summary>
    public string? Poll()
    {
        if (_check.IsCompleted && (_checkedAt is not { } at || time.GetElapsedTime(at) >= Period))
        {
            _checkedAt = time.GetTimestamp();
            _check = Task.Run(() => _problem = check());
        }

        return _problem;
    }

    /// <param name="running">The identity with which the process started.</param>
    public static string? CheckFile(string path, PeerId running)
    {
        bool isLoaded = PeerIdentity.TryLoad(path, out PeerIdentity? stored, out _);
        using (stored)
        {
            if (isLoaded && stored!.Id.Equals(running)) return null;
        }

        return $"The key file {path} no longer has the key in use. After a restart, OpSync may be unable to decrypt the nodes "
            + "that a command added. Restore the file from a backup.";
    }

    /// <summary>Reads a cluster's key directory as a start would. Its keys may be rotated one at a time.</summary>
    /// <param name="running">The keys that encrypt stored secrets since the process started.</param>
    public static string? CheckDirectory(ServiceConfig config, IReadOnlyList<byte[]> running)
    {
        string? directory = Path.GetDirectoryName(config.KeyFile);
        try
        {
            IdentityFile.Load(config.KeyFile).Dispose();
            IReadOnlyList<byte[]> stored = IdentityFile.SecretKeys(config, own: null);
            if (stored.Any(key => running.Any(used => used.AsSpan().SequenceEqual(key)))) return null;
            return $"The key directory {directory} no longer has any of the keys in use. After a restart, OpSync may be unable "
                + "to decrypt the nodes that a command added. Restore at least one key from a backup.";
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            // Without its file, a silo that has cluster.secret can derive an identity.
            string alternative = config.ClusterSecret is null ? "" : ", or get another peer ID,";
            return $"The silo will fail at its next start{alternative} unless you restore the key directory {directory}. "
                + e.Message;
        }
    }
}
