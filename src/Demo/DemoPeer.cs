using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Serving;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>One serving peer of the demo.</summary>
public static class DemoPeer
{
    /// <summary>High rate limits, so that clients reach their own limits before the demo's.</summary>
    private static readonly ServeOptions HighLimits = new()
    {
        PeerRate = 1e6,
        PeerBurst = 1_000_000,
        TotalRate = 1e6,
        TotalBurst = 1_000_000,
    };

    /// <summary>Serves a chain until the parent process closes stdin.</summary>
    public static async Task RunAsync(ChainSpec chain, string dataDir, DemoRole role, CancellationToken cancellationToken)
    {
        await using DataDirectory store = DataDirectory.OpenReader(dataDir, ChainIdentity.Of(chain));
        if (role == DemoRole.Endpoint)
        {
            await using DemoEndpoint endpoint = new(chain, store.Blocks);
            await AnnounceAndWaitAsync(endpoint.Url, cancellationToken);
            return;
        }

        await using ServeNode node = await ServeAsync(
            chain, new DemoStore(store.Blocks, role, chain), role != DemoRole.OpNode, gossip: null, cancellationToken);
        await AnnounceAndWaitAsync(node.Addresses[0].ToString(), cancellationToken);
    }

    internal static async Task<ServeNode> ServeAsync(
        ChainSpec chain, IBlockStore store, bool inBulk, IGossipHandler? gossip, CancellationToken cancellationToken)
    {
        Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen);
        return await ServeNode.StartAsync(
            new ChainRegistry([new ServedChain(chain, store)]), PeerIdentity.Create(KeyType.Secp256k1), [listen!], HighLimits,
            new SwarmOptions(), TimeProvider.System, NullLogger.Instance, cancellationToken, inBulk, gossip);
    }

    private static async Task AnnounceAndWaitAsync(string address, CancellationToken cancellationToken)
    {
        await Console.Out.WriteLineAsync(address, CancellationToken.None);
        await Console.Out.FlushAsync(CancellationToken.None);

        // Reading the console blocks its thread, and cannot be canceled.
        Task input = Task.Run(Console.In.ReadToEnd, cancellationToken);
        await input.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
