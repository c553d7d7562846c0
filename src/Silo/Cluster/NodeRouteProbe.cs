using System.Net;
using System.Text;

namespace OpSync.Silo.Cluster;

/// <summary>Checks whether this silo has a network route to a node.</summary>
/// <remarks>
/// The request has no credentials, and a refusal counts as a response. A TCP handshake would not be enough, because a proxy
/// completes it even if the node behind it is unreachable.
/// </remarks>
internal sealed class NodeRouteProbe(HttpMessageHandler handler, TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private const string Request = """{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":[]}""";

    /// <summary>Returns the HTTP origin of a node's URL. The path and user info may contain secrets.</summary>
    public static string OriginOf(Uri url) => $"{(url.Scheme is "https" or "wss" ? "https" : "http")}://{url.Host}:{url.Port}/";

    public async Task<bool> CanReachAsync(string origin)
    {
        using CancellationTokenSource timeout = new(Timeout, time);
        using HttpMessageInvoker http = new(handler, disposeHandler: false);
        using HttpRequestMessage request = new(HttpMethod.Post, origin);
        request.Content = new StringContent(Request, Encoding.UTF8, "application/json");
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, timeout.Token).ConfigureAwait(false);
            return response.StatusCode < HttpStatusCode.BadGateway;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            return false;
        }
    }
}
