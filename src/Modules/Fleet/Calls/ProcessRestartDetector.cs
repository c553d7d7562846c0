using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using OpSync.Contracts;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>
/// Keeps one connection to a node in use. No connection survives its process, however short the restart is. Behind a proxy, only
/// a failed call shows a restart.
/// </summary>
internal sealed class ProcessRestartDetector(TimeProvider time, ReloadableOptions<ServerHeaders>? headers)
    : IProcessRestartDetector
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public Task RunAsync(NodeAddress node, Action onRestart, CancellationToken stop) =>
        Task.Run(() => PollAsync(node, onRestart, stop), stop);   // out of the grain's turn

    private async Task PollAsync(NodeAddress node, Action onRestart, CancellationToken stop)
    {
        using ConnectionLossHandler handler = new(onRestart, new DnsCache(AddressRace.ResolveAsync, time), time);
        using JsonRpcClient client = new(time, headers, handler);
        UriBuilder url = new(node.Url) { Scheme = node.Url.Scheme is "https" or "wss" ? "https" : "http" };
        NodeRpc rpc = new(client, node with { Url = url.Uri }, time, stop);
        string method = node.Kind == NodeKind.Engine ? "eth_chainId" : "optimism_version";
        bool? wasUp = null;
        while (true)
        {
            await rpc.CallAsync(method, "[]", JsonValueKind.String).ConfigureAwait(false);

            // Only a change counts, because this silo may have no route to the node.
            if (wasUp is { } previous && previous != handler.IsUp) onRestart();
            wasUp = handler.IsUp;
            await Task.Delay(Interval, time, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Reports the loss of a connection that the server had kept alive, which the pool would replace silently.</summary>
    private sealed class ConnectionLossHandler : DelegatingHandler
    {
        private const int ResponseBytesMax = 64 << 10;

        private int _responses;   // on the current connection

        public ConnectionLossHandler(Action onLoss, DnsCache dns, TimeProvider time) => InnerHandler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            ConnectCallback = async (context, cancellationToken) =>
            {
                DnsEndPoint end = context.DnsEndPoint;
                Socket socket =
                    await AddressRace.ConnectAsync(end.Host, end.Port, dns, time, cancellationToken).ConfigureAwait(false);
                return new NetworkStream(socket, ownsSocket: true);
            },
            MaxConnectionsPerServer = 1,
            PlaintextStreamFilter = (context, _) =>
            {
                // Some servers close every connection after one response.
                if (_responses > 1) onLoss();
                _responses = 0;
                return ValueTask.FromResult(context.PlaintextStream);
            },
        };

        /// <summary>True if the last request got a response other than a proxy's error.</summary>
        public bool IsUp { get; private set; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            IsUp = false;
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            await response.Content.LoadIntoBufferAsync(ResponseBytesMax, cancellationToken).ConfigureAwait(false);
            _responses = response.Headers.ConnectionClose == true ? 0 : _responses + 1;
            IsUp = response.StatusCode < HttpStatusCode.BadGateway;
            return response;
        }
    }
}
