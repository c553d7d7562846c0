using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>Discovers the peers of a chain with a temporary key, and dials them until it is disposed.</summary>
internal sealed class DiscoveryDialer : IAsyncDisposable
{
    private const int DialsMax = 128;

    private readonly NodeKey _key = NodeKey.Create();
    private readonly CancellationTokenSource _stop = new();
    private readonly DiscoveryService _discovery;
    private readonly Task _work;
    private volatile int _dialed;

    public DiscoveryDialer(Swarm swarm, ulong chainId, DiscoveryOptions options)
    {
        _discovery = DiscoveryService.Start(
            _key, new NodeRecordBuilder(), options, r => r.OpStackChainId == chainId, TimeProvider.System, NullLogger.Instance);
        _work = DialAsync(swarm, chainId);
    }

    /// <summary>Describes how far the search has come.</summary>
    public string Describe() => _dialed == 0 && _discovery.GetTable().Length == 0
        ? "No discovery bootnode responded."
        : $"Discovery found {Plural.Of(_dialed, "peer")} of this chain.";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _discovery.DisposeAsync();
        _key.Dispose();
        _stop.Dispose();
    }

    private async Task DialAsync(Swarm swarm, ulong chainId)
    {
        List<Task> dials = [];
        while (dials.Count < DialsMax && !_stop.IsCancellationRequested)
        {
            _discovery.AccelerateSearch();
            while (dials.Count < DialsMax && _discovery.Found.TryRead(out NodeRecord? record))
            {
                if (Libp2pPoolTransport.ToCandidate(record, chainId) is not { } peer) continue;
                if (!Multiaddr.TryParse(peer.Address, out Multiaddr? address)) continue;
                _dialed = dials.Count + 1;
                dials.Add(swarm.DialAsync(address.PeerId, [address], _stop.Token).AsTask());
            }

            await Task.Delay(PeerPool.TickInterval, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(dials);
    }
}
