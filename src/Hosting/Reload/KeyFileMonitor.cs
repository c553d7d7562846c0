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

    /// <summary>Reads a cluster's key directory as a start would. Its keys may be replaced.</summary>
    public static string? CheckDirectory(ServiceConfig config)
    {
        try
        {
            IdentityFile.Load(config.KeyFile).Dispose();
            _ = EncryptionKeys.Of(config);
            return null;
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            // Without its file, a named silo derives an identity.
            return "The silo will fail at its next start, or get another peer ID, unless you restore the key directory "
                + $"{Path.GetDirectoryName(config.KeyFile)}. {e.Message}";
        }
    }
}
