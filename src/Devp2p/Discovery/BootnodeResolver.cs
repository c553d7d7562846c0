using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Resolves bootnode addresses, and periodically re-resolves host names while the service runs.</summary>
internal sealed class BootnodeResolver(DiscoveryOptions options, TimeProvider time, ILogger logger)
{
    /// <summary>Interval between DNS lookups.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(30);

    /// <summary>Retry delay after a failed lookup.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromMinutes(1);

    /// <summary>Reports each resolved bootnode, and reports it again if its address changes.</summary>
    public async Task RunAsync(Action<NodeContact> add, CancellationToken cancellationToken)
    {
        List<Bootnode> named = [];
        foreach (Bootnode node in options.Bootnodes)
        {
            if (IPAddress.TryParse(node.Host, out IPAddress? address)) Add(node, [address]);
            else named.Add(node);
        }

        while (named.Count > 0 && !cancellationToken.IsCancellationRequested)
        {
            TimeSpan delay = Interval;
            foreach (Bootnode node in named)
            {
                try
                {
                    Add(node, await Dns.GetHostAddressesAsync(node.Host, cancellationToken));
                }
                catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
                {
                    return;
                }
                catch (Exception e)
                {
                    Log.Unresolved(logger, node.Host, e.Message);
                    delay = Retry;
                }
            }

            await Task.Delay(delay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        void Add(Bootnode node, IPAddress[] addresses)
        {
            // An IPv4 socket cannot reach IPv6 addresses.
            bool isIp4 = options.Listen.AddressFamily == AddressFamily.InterNetwork;
            IPAddress? usable = Array.Find(addresses, a => !isIp4 || a.AddressFamily == AddressFamily.InterNetwork);
            if (usable is not null) add(new NodeContact(node.PublicKey, UdpAddress.From(new IPEndPoint(usable, node.UdpPort))));
        }
    }
}
