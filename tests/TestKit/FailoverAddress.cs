namespace OpSync.TestKit;

/// <summary>An address that can be redirected to another PostgreSQL server, like the DNS name of a managed database.</summary>
public sealed class FailoverAddress : IDisposable
{
    private readonly string _path = Path.Combine(Path.GetTempPath(), $"opsync-db-{Guid.NewGuid():N}");

    /// <summary>Redirects new connections to a server.</summary>
    public void LeadTo(PostgresServer server)
    {
        File.Delete(_path);
        Directory.CreateSymbolicLink(_path, server.Directory);
    }

    /// <summary>Returns the connection string with the server replaced by this address.</summary>
    public string In(string connectionString, PostgresServer server) =>
        connectionString.Replace(server.Directory, _path, StringComparison.Ordinal);

    public void Dispose() => File.Delete(_path);
}
