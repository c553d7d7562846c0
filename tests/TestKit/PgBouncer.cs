using System.Diagnostics;

namespace OpSync.TestKit;

/// <summary>A PgBouncer in session mode, on a Unix socket beside that of its server. It exits with this process.</summary>
internal sealed class PgBouncer : IAsyncDisposable
{
    private const int Port = 6432;

    private readonly Process _guard;

    private PgBouncer(Process guard, string connectionString)
    {
        _guard = guard;
        ConnectionString = connectionString;
    }

    /// <summary>Why no pooler or no server can be started here, or null.</summary>
    public static string? Obstacle =>
        Skip.FindTool("pgbouncer") is null ? "'pgbouncer' is not installed." : PostgresServer.Obstacle;

    /// <summary>Connection string of the server's superuser.</summary>
    public string ConnectionString { get; }

    public static async Task<PgBouncer> StartAsync(PostgresServer server, int poolSize)
    {
        string users = Path.Combine(server.Directory, "users.txt");
        string settings = Path.Combine(server.Directory, "pgbouncer.ini");
        await File.WriteAllTextAsync(users, "\"postgres\" \"\"\n");
        await File.WriteAllTextAsync(settings, $"""
            [databases]
            * = host={server.Directory} port={server.Port}
            [pgbouncer]
            unix_socket_dir = {server.Directory}
            listen_port = {Port}
            auth_type = trust
            auth_file = {users}
            default_pool_size = {poolSize}

            """);

        // The shell stops the pooler when its input closes. Like the server, PgBouncer refuses to run as root.
        const string script = "\"$@\" & pid=$!; read -r _; kill -KILL $pid; wait $pid 2>/dev/null";
        string[] user = Environment.UserName == "root" ? ["-u", "postgres"] : [];
        Process guard = Process.Start(
            new ProcessStartInfo("sh", ["-c", script, "sh", "pgbouncer", "-q", .. user, settings])
            {
                RedirectStandardInput = true,
            })!;
        string socket = Path.Combine(server.Directory, $".s.PGSQL.{Port}");
        await TestTime.UntilAsync(() => Task.FromResult(File.Exists(socket)), static exists => exists);
        return new PgBouncer(guard, $"Host={server.Directory};Port={Port};Username=postgres;Database=postgres");
    }

    public async ValueTask DisposeAsync()
    {
        _guard.StandardInput.Close();
        await _guard.WaitForExitAsync();
        _guard.Dispose();
    }
}
