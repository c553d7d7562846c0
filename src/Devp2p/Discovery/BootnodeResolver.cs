using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Finds the addresses of bootnodes, and looks names up again as long as the service lives.</summary>
internal sealed class BootnodeResolver(DiscoveryOptions options, TimeProvider time, ILogger logger)
{
    /// <summary>How often names are looked up, and how soon again after a failure.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(30), Retry = TimeSpan.FromMinutes(1);

    /// <summary>Gives each bootnode with an address, and again when the address has changed.</summary>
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
            // A socket of IPv4 reaches no other addresses.
            bool isIp4 = options.Listen.AddressFamily == AddressFamily.InterNetwork;
            IPAddress? usable = Array.Find(addresses, a => !isIp4 || a.AddressFamily == AddressFamily.InterNetwork);
            if (usable is not null) add(new NodeContact(node.PublicKey, UdpAddress.From(new IPEndPoint(usable, node.UdpPort))));
        }
    }
}
