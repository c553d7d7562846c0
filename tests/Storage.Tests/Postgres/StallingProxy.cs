using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Forwards the first bytes of one connection to a server, and then keeps it open, like a frozen client.</summary>
internal sealed class StallingProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Socket _server;

    public StallingProxy(string connectionString, int bytes)
    {
        NpgsqlConnectionStringBuilder settings = new(connectionString);
        bool isUnix = settings.Host!.StartsWith('/');
        EndPoint server = isUnix
            ? new UnixDomainSocketEndPoint($"{settings.Host}/.s.PGSQL.{settings.Port}")
            : new DnsEndPoint(settings.Host, settings.Port);
        _server = isUnix
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp);
        _listener.Start();
        settings.Host = "127.0.0.1";
        settings.Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        ConnectionString = settings.ConnectionString;
        Stalled = ForwardAsync(server, bytes);
    }

    public string ConnectionString { get; }

    /// <summary>Completes with the client's connection once the last byte was forwarded. The caller closes it.</summary>
    public Task<Stream> Stalled { get; }

    public void Dispose()
    {
        _listener.Dispose();
        _server.Dispose();
    }

    private async Task<Stream> ForwardAsync(EndPoint endpoint, int bytes)
    {
        NetworkStream client = new(await _listener.AcceptSocketAsync(), ownsSocket: true);
        await _server.ConnectAsync(endpoint);
        NetworkStream server = new(_server);
        _ = server.CopyToAsync(client);
        byte[] buffer = new byte[8_192];
        while (bytes > 0)
        {
            int read = await client.ReadAtLeastAsync(buffer, 1);
            await server.WriteAsync(buffer.AsMemory(0, read));
            bytes -= read;
        }

        return client;
    }
}
