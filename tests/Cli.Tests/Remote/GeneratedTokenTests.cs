using System.Net;
using System.Net.Sockets;
using System.Text;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Hosting.AdminTokens;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Remote;

/// <summary>The command line sends a generated token only to the service that holds its file.</summary>
public sealed class GeneratedTokenTests
{
    private const string Secret = "opsync_0123456789abcdef";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Token_for_localhost_goes_to_the_address_of_its_file()
    {
        Skip.Unless(CanListen(IPAddress.IPv6Loopback), "Needs ::1.");
        using Listener service = new(new IPEndPoint(IPAddress.IPv6Loopback, FreePort.Find()));
        using Listener other = new(new IPEndPoint(IPAddress.Loopback, service.Address.Port));
        using GatewayClient client = new(new Uri($"http://localhost:{service.Address.Port}"), token: null);

        // The resolver prefers one of the two addresses, so each holds the token in turn.
        foreach (Listener holder in (Listener[])[service, other])
        {
            using IDisposable held = Hold(holder);
            Task<byte[]> call = CallAsync(client);
            Assert.Contains(Secret, await holder.RespondAsync("200 OK"), StringComparison.Ordinal);
            await call;
        }
    }

    [Fact]
    public async Task Token_is_not_sent_over_a_connection_that_is_older_than_its_service()
    {
        using Listener listener = new();
        using GatewayClient client = new(listener.Url, token: null);
        Task<byte[]> early = CallAsync(client);
        Assert.DoesNotContain("Authorization", await listener.RespondAsync("200 OK"), StringComparison.Ordinal);
        await early;

        using IDisposable held = Hold(listener);
        Task<byte[]> late = CallAsync(client);

        // The first connection is still open, but the listener reads only from a new one.
        Assert.Contains(Secret, await listener.RespondAsync("200 OK"), StringComparison.Ordinal);
        await late;
    }

    [Fact]
    public async Task Token_does_not_follow_a_redirect()
    {
        using Listener service = new();
        using Listener other = new();
        using IDisposable held = Hold(service);
        using GatewayClient client = new(service.Url, token: null);

        Task<byte[]> call = CallAsync(client);
        await service.RespondAsync($"307 Temporary Redirect\r\nLocation: {other.Url}");

        Assert.DoesNotContain(Secret, await other.RespondAsync("200 OK"), StringComparison.Ordinal);
        await call;
    }

    [Fact]
    public async Task Request_is_repeated_if_its_token_ended_meanwhile()
    {
        using Listener listener = new();
        using GatewayClient client = new(listener.Url, token: null);
        Task<byte[]> call;
        using (Hold(listener)) call = CallAsync(client);

        Assert.Contains(Secret, await listener.RespondAsync("401 Unauthorized"), StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, await listener.RespondAsync("200 OK"), StringComparison.Ordinal);
        await call;
    }

    [Fact]
    public async Task Given_token_takes_precedence()
    {
        using Listener listener = new();
        using IDisposable held = Hold(listener);
        using GatewayClient client = new(listener.Url, "given");

        Task<byte[]> call = CallAsync(client);

        Assert.Contains("Bearer given", await listener.RespondAsync("200 OK"), StringComparison.Ordinal);
        await call;
    }

    [Fact]
    public async Task Forbidden_local_request_without_a_token_advises_sudo()
    {
        using Listener listener = new();
        using GatewayClient client = new(listener.Url, token: null);

        Task<byte[]> call = CallAsync(client);
        await listener.RespondAsync(
            "403 Forbidden", """{"type":"about:blank","title":"Forbidden","status":403,"code":"forbidden","detail":"No."}""");

        Assert.Contains("sudo", (await Assert.ThrowsAsync<RemoteException>(() => call)).Message, StringComparison.Ordinal);
    }

    private static IDisposable Hold(Listener listener) => AdminTokenStore.OfCurrentUser().Create(listener.Address, Secret).Lock;

    private static Task<byte[]> CallAsync(GatewayClient client) => client.SendAsync(HttpMethod.Get, "/v1/status", null, Token);

    private static bool CanListen(IPAddress address)
    {
        try
        {
            using Listener listener = new(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Responds to one request per connection, and leaves the connection open.</summary>
    private sealed class Listener : IDisposable
    {
        private readonly TcpListener _listener;
        private readonly List<TcpClient> _connections = [];

        public Listener(IPEndPoint? address = null)
        {
            _listener = new TcpListener(address ?? new IPEndPoint(IPAddress.Loopback, 0));
            _listener.Start();
        }

        public IPEndPoint Address => (IPEndPoint)_listener.LocalEndpoint;

        public Uri Url => new($"http://{Address}");

        /// <returns>The request's headers.</returns>
        public async Task<string> RespondAsync(string status, string body = "")
        {
            TcpClient connection = await _listener.AcceptTcpClientAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
            _connections.Add(connection);
            using StreamReader reader = new(connection.GetStream(), leaveOpen: true);
            StringBuilder request = new();
            while (await reader.ReadLineAsync(Token) is { Length: > 0 } line) request.AppendLine(line);
            await connection.GetStream().WriteAsync(
                Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: {body.Length}\r\n\r\n{body}"), Token);
            return request.ToString();
        }

        public void Dispose()
        {
            foreach (TcpClient connection in _connections) connection.Dispose();
            _listener.Dispose();
        }
    }
}
