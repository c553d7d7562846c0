using System.Net;

namespace OpSync.Hosting.AdminTokens;

/// <summary>The generated token of a running service. Not a record, whose <c>ToString</c> would print the token.</summary>
internal sealed class AdminTokenFile(string path, IPEndPoint address, string token)
{
    public string Path => path;

    /// <summary>The only address to which the token may be sent.</summary>
    public IPEndPoint Address => address;

    public string Token => token;

    /// <summary>Signs the dashboard in. A browser does not send the fragment, so no access log has the token.</summary>
    public string SignInLink => $"http://{address}/#token={token}";

    /// <summary>Deletes the file if possible. One that remains is ignored once its lock is released.</summary>
    public void Delete()
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is gone, or its file system has become read-only.
        }
    }
}
