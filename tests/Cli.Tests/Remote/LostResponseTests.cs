using System.Net;
using System.Net.Sockets;
using OpSync.Cli.Remote;
using OpSync.Gateway.Problems;
using Xunit;

namespace OpSync.Cli.Tests.Remote;

/// <summary>A proxy closes the connection after it has forwarded a command.</summary>
public sealed class LostResponseTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("POST")]
    [InlineData("DELETE")]
    public async Task Command_without_a_body_is_sent_once_and_its_outcome_is_unknown(string method)
    {
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        using GatewayClient client = new(new Uri($"http://{proxy.LocalEndpoint}"), token: "opsync_0123456789abcdef");

        Task command = client.SendAsync(new HttpMethod(method), "/v1/nodes/a", body: null, Token);
        using (TcpClient connection = await proxy.AcceptTcpClientAsync(Token))
        {
            using StreamReader request = new(connection.GetStream());
            while (await request.ReadLineAsync(Token) is { Length: > 0 })
            {
                // Closing a connection with unread data would reset it.
            }
        }

        Assert.Same(command, await Task.WhenAny(command, proxy.AcceptTcpClientAsync(Token).AsTask()));
        HttpRequestException lost = await Assert.ThrowsAsync<HttpRequestException>(() => command);
        Assert.Contains(Problem.OutcomeUnknown, lost.Message, StringComparison.Ordinal);
    }
}
