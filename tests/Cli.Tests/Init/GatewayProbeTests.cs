using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Init;

/// <summary>What <c>health</c> and <c>status</c> report when the gateway is unusable.</summary>
public sealed class GatewayProbeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Health_of_a_single_process_configuration_probes_only_its_gateway()
    {
        using TempDirectory temp = new();
        int port = FreePort.Find();
        await File.WriteAllTextAsync(
            temp["opsync.json"], $$"""{ "dataDir": "data", "http": { "listen": "127.0.0.1:{{port}}" } }""", Token);

        Opsync.Result result = await Opsync.RunAsync("health", "--config", temp["opsync.json"]);

        Assert.StartsWith($"No service listens on 127.0.0.1:{port}.", result.ExpectExit(1).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_command_reports_the_expiry_date_of_an_expired_gateway_certificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset expiry = new(2020, 2, 3, 12, 0, 0, TimeSpan.Zero);
        using X509Certificate2 certificate =
            new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256).CreateSelfSigned(expiry.AddDays(-1), expiry);
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();

        Task<Opsync.Result> status = Opsync.RunAsync("status", "--gateway", $"https://{listener.LocalEndpoint}");
        using TcpClient client = await listener.AcceptTcpClientAsync(Token);
        await using SslStream tls = new(client.GetStream());
        try
        {
            await tls.AuthenticateAsServerAsync(certificate);
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // Depending on the TLS version, the server sees the rejection during the handshake.
        }

        string error = (await status).ExpectExit(1).Error;
        Assert.Contains("expired on 2020-02-03", error, StringComparison.Ordinal);
        Assert.DoesNotContain("opsync up", error, StringComparison.Ordinal);
    }
}
