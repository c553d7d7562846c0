using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace OpSync.TestKit;

/// <summary>
/// A private PostgreSQL server on a Unix socket in its own directory. It exits with this process, however the process ends.
/// </summary>
/// <remarks>PostgreSQL refuses to run as root, so root starts it as the user "postgres".</remarks>
public sealed class PostgresServer : IAsyncDisposable
{
    /// <summary>
    /// Environment variable with the connection string of an external server to use instead. The user must be allowed to create
    /// schemas.
    /// </summary>
    public const string Variable = "OPSYNC_TEST_POSTGRES";

    private const int DefaultPort = 5432;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(4);
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(20);

    private readonly string _binaries, _data;
    private readonly string[] _settings;
    private readonly PausableTime _frozenTime = new();
    private Process? _guard;
    private int _databases;

    private PostgresServer(string binaries, string directory, string[] settings)
    {
        (_binaries, Directory, _settings) = (binaries, directory, settings);
        _data = Path.Combine(directory, "data");
    }

    /// <summary>The server's directory.</summary>
    public string Directory { get; }

    /// <summary>The server's port, which is also part of its socket's name.</summary>
    public int Port { get; private init; } = DefaultPort;

    /// <summary>Connection string of its superuser.</summary>
    public string ConnectionString => $"{Endpoint};Username=postgres;Database=postgres";

    /// <summary>
    /// A clock that advances only while the server is frozen. A store that measures its retry time with it retries until a call
    /// succeeds at all other times, so a short timeout does not fail the test on a busy machine.
    /// </summary>
    public TimeProvider FrozenTime => _frozenTime;

    private string Endpoint => Port == DefaultPort ? $"Host={Directory}" : $"Host={Directory};Port={Port}";

    private string[] ClientArguments => ["-h", Directory, "-p", $"{Port}", "-U", "postgres"];

    /// <summary>Why no server can be started here, or null.</summary>
    public static string? Obstacle =>
        FindBinaries() is null ? $"The PostgreSQL server is not installed (package 'postgresql'), and {Variable} names none."
        : Environment.UserName == "root" && Skip.FindTool("setpriv") is null ? "Root cannot start PostgreSQL without 'setpriv'."
        : null;

    /// <summary>Creates and starts a database cluster.</summary>
    /// <param name="isDurable">False disables fsync, which is faster and differs only on power loss.</param>
    /// <param name="address">A local address on which to also accept connections from its /24; null for the socket only.</param>
    /// <param name="countsStatements">True to load <c>pg_stat_statements</c>.</param>
    public static async Task<PostgresServer> StartAsync(
        bool isDurable = false, string? address = null, bool countsStatements = false)
    {
        string[] libraries = countsStatements ? ["-c", "shared_preload_libraries=pg_stat_statements"] : [];
        string[] durability = isDurable ? [] : ["-c", "fsync=off", "-c", "full_page_writes=off"];
        string[] settings = ["-c", $"listen_addresses={address}", "-c", "max_connections=150", .. durability, .. libraries];
        PostgresServer server = new(FindBinaries()!, await MakeDirectoryAsync(), settings);
        await server.InitializeAsync();
        if (address is not null)
            await File.AppendAllTextAsync(Path.Combine(server._data, "pg_hba.conf"), $"host all all {address}/24 trust\n");
        await server.StartAgainAsync();
        return server;
    }

    /// <summary>
    /// Creates and starts a database cluster that also listens on a free port of localhost. There it requires TLS and a password.
    /// Its certificate names 127.0.0.1, but not localhost.
    /// </summary>
    internal static async Task<PostgresServer> StartWithTlsAsync(Certificates authority)
    {
        string[] settings =
            ["-c", "listen_addresses=localhost", "-c", "fsync=off", "-c", "ssl=on", "-c", "ssl_cert_file=tls.crt", "-c",
                "ssl_key_file=tls.key"];
        PostgresServer server = new(FindBinaries()!, await MakeDirectoryAsync(), settings) { Port = FreePort.Find() };
        await server.InitializeAsync();
        authority.Renew(server._data, TimeSpan.FromHours(12), IPAddress.Loopback).Dispose();
        string key = Path.Combine(server._data, "tls.key");
        await RunAsync("chmod", "600", key);
        if (Environment.UserName == "root") await RunAsync("chown", "postgres", key, Path.Combine(server._data, "tls.crt"));
        await File.WriteAllTextAsync(
            Path.Combine(server._data, "pg_hba.conf"), "local all all trust\nhostssl all all all scram-sha-256\n");
        await server.StartAgainAsync();
        return server;
    }

    /// <summary>Creates and starts a database cluster that also listens on a free port of localhost, without TLS.</summary>
    internal static async Task<PostgresServer> StartOnLoopbackAsync()
    {
        string[] settings = ["-c", "listen_addresses=localhost", "-c", "fsync=off"];
        PostgresServer server = new(FindBinaries()!, await MakeDirectoryAsync(), settings) { Port = FreePort.Find() };
        await server.InitializeAsync();
        await server.StartAgainAsync();
        return server;
    }

    /// <summary>Starts a read-only standby of this server.</summary>
    public async Task<PostgresServer> StartStandbyAsync()
    {
        PostgresServer standby = new(_binaries, await MakeDirectoryAsync(), _settings);
        string[] from = [.. ClientArguments, "-R", "-c", "fast", "--no-sync"];
        await RunAsync(AsServerUser([Path.Combine(_binaries, "pg_basebackup"), "-D", standby._data, .. from]));
        await standby.StartAgainAsync();
        return standby;
    }

    /// <summary>Promotes a standby and returns once it accepts writes.</summary>
    public Task PromoteAsync() => RunAsync(AsServerUser([Path.Combine(_binaries, "pg_ctl"), "promote", "-w", "-s", "-D", _data]));

    /// <summary>Starts the server after a stop and returns once it accepts connections.</summary>
    public async Task StartAgainAsync()
    {
        // The shell stops the server when its input closes, so the server cannot outlive this process.
        const string script = "\"$@\" & pid=$!; read -r signal; kill -\"${signal:-QUIT}\" $pid; wait $pid";
        string[] command =
            AsServerUser([Path.Combine(_binaries, "postgres"), "-D", _data, "-k", Directory, "-p", $"{Port}", .. _settings]);
        ProcessStartInfo start =
            new("sh", ["-c", script, "sh", .. command]) { RedirectStandardInput = true, RedirectStandardError = true };
        _guard = Process.Start(start)!;
        _ = _guard.StandardError.ReadToEndAsync();
        long started = TimeProvider.System.GetTimestamp();
        while (!await SucceedsAsync(Path.Combine(_binaries, "pg_isready"), "-q", "-h", Directory, "-p", $"{Port}"))
        {
            if (_guard.HasExited || TimeProvider.System.GetElapsedTime(started) > WaitTimeout)
                throw new InvalidOperationException("PostgreSQL did not start.");
            await Task.Delay(PollPeriod);   // each poll starts a process that competes with the server for CPU
        }
    }

    /// <summary>Stops the server, closing connections and rolling back their transactions.</summary>
    /// <param name="crash">True to simulate a crash, so that the next start recovers from the WAL.</param>
    public async Task StopAsync(bool crash = false)
    {
        if (_guard is not { } guard) return;
        await guard.StandardInput.WriteLineAsync(crash ? "QUIT" : "INT");
        await guard.WaitForExitAsync().WaitAsync(WaitTimeout);
        guard.Dispose();
        _guard = null;
    }

    /// <summary>Suspends or resumes all server processes. A suspended server neither responds nor closes connections.</summary>
    public async Task FreezeAsync(bool on)
    {
        if (on) _frozenTime.Resume();
        else _frozenTime.Pause();

        string postmaster = File.ReadLines(Path.Combine(_data, "postmaster.pid")).First();
        await RunAsync("kill", on ? "-STOP" : "-CONT", postmaster);
        foreach (string path in System.IO.Directory.GetDirectories("/proc"))
        {
            string pid = Path.GetFileName(path);
            if (!int.TryParse(pid, NumberStyles.None, CultureInfo.InvariantCulture, out _) || ParentOf(path) != postmaster)
                continue;
            await SucceedsAsync("kill", on ? "-STOP" : "-CONT", pid);   // may fail if the process has just exited
        }
    }

    /// <summary>Creates a separate database for a test.</summary>
    /// <returns>Its connection string.</returns>
    public async Task<string> CreateDatabaseAsync()
    {
        string name = $"t{Interlocked.Increment(ref _databases)}";
        await RunAsync([Path.Combine(_binaries, "createdb"), .. ClientArguments, name]);
        return $"{Endpoint};Username=postgres;Database={name}";
    }

    /// <summary>Writes a database into a file, as <c>pg_dump</c> does.</summary>
    public Task DumpAsync(string database, string file) => RunAsync([.. Client("pg_dump", database), "-f", file]);

    /// <summary>Fills an empty database from such a file.</summary>
    public Task RestoreAsync(string database, string file) =>
        RunAsync([.. Client("psql", database), "-q", "-v", "ON_ERROR_STOP=1", "-f", file]);

    /// <summary>Returns the server version, such as <c>postgres (PostgreSQL) 15.1</c>.</summary>
    public async Task<string> VersionAsync() => (await OutputAsync(Path.Combine(_binaries, "postgres"), "--version")).Trim();

    /// <summary>Stops the server and deletes its files.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_guard is not null) await FreezeAsync(on: false);   // a test that failed may have left it frozen
        await StopAsync(crash: true);
        System.IO.Directory.Delete(Directory, recursive: true);
    }

    /// <param name="database">A connection string from <see cref="CreateDatabaseAsync"/>.</param>
    private string[] Client(string program, string database) =>
        [Path.Combine(_binaries, program), .. ClientArguments, "-d", database.Split('=')[^1]];

    /// <summary>Creates the data directory. A copy of the first one costs much less than another <c>initdb</c>.</summary>
    private async Task InitializeAsync()
    {
        string initdb = Path.Combine(_binaries, "initdb");
        string[] options = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"];
        string inputs = $"{Environment.UserName} {initdb} {File.GetLastWriteTimeUtc(initdb):O} {string.Join(' ', options)}";
        string key = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(inputs)))[..16];
        string archive = RepositoryRoot.Combine("artifacts", $"initdb-{key}.tar");
        if (File.Exists(archive))
        {
            await RunAsync("tar", "-xf", archive, "-C", Directory);
            return;
        }

        await RunAsync(AsServerUser([initdb, "-D", _data, .. options]));

        // Concurrent tests must not see an incomplete archive.
        string partial = $"{archive}.{Path.GetFileName(Directory)}";
        await RunAsync("tar", "-cf", partial, "-C", Directory, Path.GetFileName(_data));
        File.Move(partial, archive, overwrite: true);
    }

    private static async Task<string> MakeDirectoryAsync()
    {
        string directory = System.IO.Directory.CreateTempSubdirectory("opsync-pg-").FullName;
        if (Environment.UserName == "root") await RunAsync("chown", "postgres:postgres", directory);
        return directory;
    }

    private static string? ParentOf(string process)
    {
        try
        {
            return File.ReadLines(Path.Combine(process, "status"))
                .FirstOrDefault(l => l.StartsWith("PPid:", StringComparison.Ordinal))?[5..].Trim();
        }
        catch (IOException)
        {
            return null;   // the process has exited
        }
    }

    /// <summary>Finds the server binaries. Debian installs them in versioned directories outside PATH.</summary>
    private static string? FindBinaries()
    {
        const string debian = "/usr/lib/postgresql";
        string[] versions = System.IO.Directory.Exists(debian) ? System.IO.Directory.GetDirectories(debian) : [];
        return versions.Select(v => Path.Combine(v, "bin")).Where(b => File.Exists(Path.Combine(b, "initdb")))
                .OrderByDescending(b => b.Length).ThenByDescending(b => b, StringComparer.Ordinal).FirstOrDefault()
            ?? Path.GetDirectoryName(Skip.FindTool("initdb"));
    }

    private static string[] AsServerUser(string[] command) =>
        Environment.UserName == "root"
            ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", .. command]
            : command;

    private static Task RunAsync(params string[] command) => OutputAsync(command);

    private static async Task<string> OutputAsync(params string[] command)
    {
        ProcessTextOutput run = await Process.RunAndCaptureTextAsync(command[0], command[1..]);
        if (run.ExitStatus.ExitCode != 0)
            throw new InvalidOperationException($"{string.Join(' ', command)}: {run.StandardOutput}{run.StandardError}");
        return run.StandardOutput;
    }

    private static async Task<bool> SucceedsAsync(params string[] command) =>
        (await Process.RunAsync(command[0], command[1..], silent: true)).ExitCode == 0;
}
