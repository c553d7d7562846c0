namespace OpSync.TestKit;

/// <summary>A name that leads to one PostgreSQL server now and to another one later, as the address of a managed database
/// does.</summary>
public sealed class FailoverAddress : IDisposable
{
    private readonly string _path = Path.Combine(Path.GetTempPath(), $"opsync-db-{Guid.NewGuid():N}");

    /// <summary>Makes it lead to a server from the next connection on.</summary>
    public void LeadTo(PostgresServer server)
    {
        File.Delete(_path);
        Directory.CreateSymbolicLink(_path, server.Directory);
    }

    /// <summary>A connection string with this name in the place of a server.</summary>
    public string In(string connectionString, PostgresServer server) =>
        connectionString.Replace(server.Directory, _path, StringComparison.Ordinal);

    public void Dispose() => File.Delete(_path);
}
