using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace OpSync.SiloKit;

/// <summary>A local server that responds to every call with its own name, regardless of the requested host name.</summary>
internal sealed class NamedServer : IDisposable
{
    private readonly TcpListener _listener;
    private readonly string _name;
    private readonly X509Certificate2? _certificate;

    /// <param name="port">The port; 0 for a free one.</param>
    /// <param name="certificate">The server certificate; null to disable TLS.</param>
    public NamedServer(string address, int port, string name, X509Certificate2? certificate = null)
    {
        (_name, _certificate) = (name, certificate);
        _listener = new TcpListener(IPAddress.Parse(address), port);
        _listener.Start();
        _ = ServeAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Creates a self-signed certificate.</summary>
    public static X509Certificate2 Certificate(DateTimeOffset begins, DateTimeOffset ends)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=client.example", key, HashAlgorithmName.SHA256).CreateSelfSigned(begins, ends);
    }

    public void Dispose() => _listener.Dispose();

    private async Task ServeAsync()
    {
        try
        {
            while (true) _ = TalkAsync(await _listener.AcceptTcpClientAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private async Task TalkAsync(TcpClient client)
    {
        try
        {
            using TcpClient own = client;
            Stream stream = client.GetStream();
            if (_certificate is not null)
            {
                SslStream tls = new(stream);
                await tls.AuthenticateAsServerAsync(_certificate);
                stream = tls;
            }

            using StreamReader reader = new(stream, Encoding.Latin1);
            while (await reader.ReadLineAsync() is not null)
            {
                int length = 0;
                while (await reader.ReadLineAsync() is { Length: > 0 } header)
                {
                    if (header.StartsWith("Content-Length:", StringComparison.OrdinalIgnoreCase))
                        length = int.Parse(header.AsSpan(15), NumberStyles.AllowLeadingWhite, CultureInfo.InvariantCulture);
                }

                await reader.ReadBlockAsync(new char[length], 0, length);
                string body = $"{{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":\"{_name}\"}}";
                string answer = $"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\n\r\n{body}";
                await stream.WriteAsync(Encoding.ASCII.GetBytes(answer));
            }
        }
        catch (Exception e) when (e is IOException or System.Security.Authentication.AuthenticationException)
        {
            // The client disconnected.
        }
    }
}
