using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using OpSync.Cluster.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>A cluster whose members authenticate each other with certificates.</summary>
[Full(Part.Cluster)]
public sealed class TlsTests(ClusterFixture fixture) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Members_use_TLS_reload_a_renewed_certificate_and_reject_untrusted_clients()
    {
        using Certificates certificates = new(_temp["tls"]);
        SampleBlocks blocks = new(50);
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, blocks, peers: 1, silos: 2, isFast: false, more: certificates.Arguments);
        deployment.Hurry();
        Assert.Equal("complete", (string?)(await deployment.EndAsync(await deployment.PostAsync()))["state"]);

        string first = certificates.Current.SerialNumber;
        Assert.Equal(first, await certificates.ShownAtAsync(deployment.GatewayPort));
        certificates.Renew();
        Assert.NotEqual(first, certificates.Current.SerialNumber);
        await certificates.UntilShownAtAsync(deployment.GatewayPort);

        // A silo that starts now has only the new certificate, and the others have connections made with the old one.
        await deployment.Silos[1].StopAsync();
        await deployment.Silos[1].StartAsync();
        await deployment.SaysAsync("/readyz", "\"ok\":true");

        using Certificates others = new(_temp["others"]);
        await RefusesAsync(deployment.GatewayPort, null);
        await RefusesAsync(deployment.GatewayPort, SslStreamCertificateContext.Create(others.Current, null, offline: true));
    }

    /// <summary>
    /// Connects to a silo as an untrusted client and waits for the silo to close the connection. For a member, the silo would
    /// wait for the first message.
    /// </summary>
    internal static async Task RefusesAsync(int port, SslStreamCertificateContext? own)
    {
        using TcpClient connection = new("127.0.0.1", port);
        await using SslStream stream = new(connection.GetStream());
        try
        {
            await Certificates.GreetAsync(stream, own);
            Assert.Equal(0, await stream.ReadAsync(new byte[1], Token).AsTask().WaitAsync(TestTime.Max, Token));
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // Rejected at the TLS level.
        }
    }
}
