using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The server stays up while the sessions of a process end.</summary>
public sealed class PostgresReconnectTests : IAsyncLifetime
{
    private PostgresOptions _options = null!;
    private NpgsqlConnectionStringBuilder _text = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync();
        _text = new NpgsqlConnectionStringBuilder(_options.ConnectionString) { ApplicationName = $"{Guid.NewGuid():N}" };
        Skip.Unless(_text.Host!.StartsWith('/'), "The server has no Unix socket.");
    }

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Only_running_host_of_two_is_used_again_after_it_ends_its_sessions()
    {
        using TempDirectory stopped = new();
        _text.Host = $"{stopped.Path},{_text.Host}";
        _text.HostRecheckSeconds = 3_600;
        _text.Timeout = 60;
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
            _options with { ConnectionString = _text.ConnectionString, RetryTime = TimeSpan.FromMinutes(1) }, null, Token);

        await ScalarAsync("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = $1");
        await TestTime.UntilAsync(
            () => ScalarAsync("SELECT count(*) FROM pg_stat_activity WHERE application_name = $1"), static count => count is 0L);

        await database.GetTimeAsync(Token);
    }

    [Fact]
    public async Task Schema_lock_is_taken_over_from_an_own_session_that_only_the_server_considers_open()
    {
        const string holder = "SELECT min(pid) FROM pg_locks JOIN pg_stat_activity USING (pid) "
            + "WHERE locktype = 'advisory' AND application_name = $1";
        using Firewall firewall = new($"{_text.Host}/.s.PGSQL.{_text.Port}");
        _text.Host = $"{firewall.Address.Address}";
        _text.Port = firewall.Address.Port;
        await using PostgresDatabase database =
            await PostgresDatabase.OpenAsync(_options with { ConnectionString = _text.ConnectionString }, null, Token);
        await using PostgresSchemaLock held = await PostgresSchemaLock.TakeAsync(database, null, Token);
        int first = (int)(await ScalarAsync(holder))!;

        firewall.ResetClients();

        await TestTime.UntilAsync(() => ScalarAsync(holder), pid => held.Lost.IsCompleted || (pid is int next && next != first));
        Assert.False(held.Lost.IsCompleted);
    }

    private async Task<object?> ScalarAsync(string sql)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options.ConnectionString);
        await using NpgsqlConnection connection = await source.OpenConnectionAsync(Token);
        return await connection.ScalarAsync(sql, _text.ApplicationName!);
    }

    /// <summary>Forwards connections to the server, and can close them on the client's side only.</summary>
    private sealed class Firewall : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
        private readonly ConcurrentQueue<NetworkStream> _clients = [];
        private readonly ConcurrentQueue<NetworkStream> _servers = [];

        public Firewall(string socket)
        {
            _listener.Start();
            _ = ForwardAsync(socket);
        }

        public IPEndPoint Address => (IPEndPoint)_listener.LocalEndpoint;

        public void ResetClients()
        {
            foreach (NetworkStream client in _clients) client.Dispose();
        }

        public void Dispose()
        {
            _listener.Dispose();
            foreach (NetworkStream stream in _clients.Concat(_servers)) stream.Dispose();
        }

        private async Task ForwardAsync(string path)
        {
            while (true)
            {
                NetworkStream client = new(await _listener.AcceptSocketAsync(), ownsSocket: true);
                Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(path));
                NetworkStream server = new(socket, ownsSocket: true);
                _clients.Enqueue(client);
                _servers.Enqueue(server);
                _ = client.CopyToAsync(server);
                _ = server.CopyToAsync(client);
            }
        }
    }
}
