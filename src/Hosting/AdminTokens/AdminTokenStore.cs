using System.Net;
using System.Text;
using OpSync.Gateway.Security;
using OpSync.Hosting.Stores;

namespace OpSync.Hosting.AdminTokens;

/// <summary>Stores the generated tokens of running services, in one private file per user and listen address.</summary>
/// <remarks>
/// A service holds a shared lock on its file. A file without that lock was left by a crash, and another program may listen at its
/// address.
/// </remarks>
/// <param name="userDirectory">The directory of this user's services; null without a home directory.</param>
/// <param name="unitDirectory">The directory that systemd creates for the service's user, which has no home directory.</param>
internal sealed class AdminTokenStore(string? userDirectory, string unitDirectory)
{
    private const UnixFileMode PrivateFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode PrivateDirectory = PrivateFile | UnixFileMode.UserExecute;

    /// <summary>The permissions of the group and of other users.</summary>
    private const UnixFileMode Shared = (UnixFileMode)0b111_111;

    /// <summary>Returns the store of the user that runs this process.</summary>
    public static AdminTokenStore OfCurrentUser() => new(FindUserDirectory(), "/run/opsync");

    /// <summary>Writes the token of an address that this process listens on.</summary>
    /// <returns>The file's path, and the lock that must be held while the token is valid.</returns>
    /// <exception cref="IOException">There is no private directory, or the file could not be written.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not write there.</exception>
    public (string Path, IDisposable Lock) Create(IPEndPoint address, string token)
    {
        string path = Path.Combine(PrepareDirectory(), NameOf(address));

        // Lock the file before it gets its name, or a command that tests the lock could make this fail.
        string temporary = path + ".new";
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = PrivateFile;
        File.Delete(temporary);
        using (FileStream file = new(temporary, options)) file.Write(Encoding.ASCII.GetBytes(token + "\n"));
        FileStream held = OpenShared(temporary);
        try
        {
            File.Move(temporary, path, overwrite: true);
            return (path, held);
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>Returns the token of the service that runs at a URL; null if this user has none for it.</summary>
    public AdminTokenFile? Find(Uri url)
    {
        foreach (IPEndPoint address in AddressesOf(url))
        {
            // Only root can create the unit's directory, so its owner is the service's user. Root uses that token through sudo.
            AdminTokenFile? found = Read(userDirectory, FileStatus.CurrentUser, address)
                ?? Read(unitDirectory, FileStatus.Of(unitDirectory)?.Owner, address);
            if (found is not null) return found;
        }

        return null;
    }

    /// <summary>Returns the loopback addresses that a URL can stand for.</summary>
    public static IPEndPoint[] AddressesOf(Uri url)
    {
        if (url.Scheme != Uri.UriSchemeHttp || !LocalGuard.IsLoopback(url.Host)) return [];
        return IPAddress.TryParse(url.Host, out IPAddress? address)
            ? [new IPEndPoint(address, url.Port)]
            : [new IPEndPoint(IPAddress.Loopback, url.Port), new IPEndPoint(IPAddress.IPv6Loopback, url.Port)];
    }

    /// <summary>Returns this user's state directory for this machine; null without a home directory.</summary>
    public static string? FindUserDirectory()
    {
        string? state = Environment.GetEnvironmentVariable("XDG_STATE_HOME");
        if (state is null || !Path.IsPathFullyQualified(state))
        {
            string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
            if (home.Length == 0) return null;
            state = Path.Combine(home, ".local", "state");
        }

        // Machines that share a home directory each have their own loopback. A Mac changes its name with the network.
        return Path.Combine(state, "opsync", OperatingSystem.IsLinux() ? Environment.MachineName : "localhost");
    }

    private static string NameOf(IPEndPoint address) => $"{address.Address.ToString().Replace(':', '_')}-{address.Port}.token";

    private static FileStream OpenShared(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);

    private static AdminTokenFile? Read(string? directory, uint? owner, IPEndPoint address)
    {
        if (directory is null) return null;
        try
        {
            FileInfo file = new(Path.Combine(directory, NameOf(address)));
            if (file is not { Exists: true, LinkTarget: null, Length: > 0 and <= TokenRegistry.TextMax }) return null;
            if (!IsPrivate(directory, owner) || !IsPrivate(file.FullName, owner) || !IsLocked(file.FullName)) return null;
            using StreamReader reader = new(OpenShared(file.FullName));
            string token = reader.ReadToEnd().Trim();
            return TokenRegistry.IsWellFormed(token) ? new AdminTokenFile(file.FullName, address, token) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;   // the service has just stopped, or belongs to another user; its refusal says what to do
        }
    }

    private static bool IsLocked(string path)
    {
        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>On Windows, the permissions of the user's profile protect the files.</summary>
    private static bool IsPrivate(string path, uint? owner) =>
        OperatingSystem.IsWindows() || (IsOwnedBy(path, owner) && (File.GetUnixFileMode(path) & Shared) == 0);

    /// <summary>An unknown owner is acceptable except for root, because no other user can open a foreign private file.</summary>
    private static bool IsOwnedBy(string path, uint? owner) =>
        FileStatus.Of(path) is { } status ? status.Owner == owner : !Environment.IsPrivilegedProcess;

    private string PrepareDirectory()
    {
        bool isUnit = FileStatus.Of(unitDirectory) is { } unit && unit.Owner == FileStatus.CurrentUser;
        string directory = (isUnit ? unitDirectory : userDirectory) ?? throw new IOException("This user has no home directory.");
        if (OperatingSystem.IsWindows()) return Directory.CreateDirectory(directory).FullName;
        Directory.CreateDirectory(directory, PrivateDirectory);
        if (!IsOwnedBy(directory, FileStatus.CurrentUser)) throw new IOException($"{directory} belongs to another user.");
        File.SetUnixFileMode(directory, PrivateDirectory);
        return IsPrivate(directory, FileStatus.CurrentUser)
            ? directory
            : throw new IOException($"The file system of {directory} cannot deny access to other users.");
    }
}
