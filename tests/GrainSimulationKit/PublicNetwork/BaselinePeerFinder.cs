using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;

namespace OpSync.GrainSimulationKit.PublicNetwork;

/// <summary>
/// The peer selection of OpSync 0.3.0, for comparison: every completed handshake takes a slot and gets a grain. Valid for runs
/// of up to a day, after which that version began to remove lost peers.
/// </summary>
internal sealed class BaselinePeerFinder
{
    private const int WantedMax = 16;
    private const int DialsMax = 4;

    private readonly NetworkWorld _world;
    private int _kept;
    private int _dials;

    public BaselinePeerFinder(NetworkWorld world)
    {
        _world = world;
        Feed = new RecordFeed(new DiscoveryOptions(), record => _kept < WantedMax && world.Swarm.Match(record) is not null);
        world.Every(TimeSpan.FromMilliseconds(100), Dial);
        world.Every(TimeSpan.FromMinutes(1), () => _ = CountAsync());
    }

    public RecordFeed Feed { get; }

    private void Dial()
    {
        while (_dials < DialsMax && Feed.Reader.TryRead(out NodeRecord? record))
        {
            if (_kept >= WantedMax || _world.Swarm.Match(record) is not { } peer) continue;
            _dials++;
            _world.Swarm.Dial(peer.Id, () =>
            {
                _dials--;
                if (!_world.Swarm.IsConnected(peer.Id)) return;
                PeerSetup setup = new(NetworkWorld.ChainId, [peer.Address], Configured: false, Found: true);
                _ = _world.Silo.Grains.GetPeer(peer.Id).Configure(setup);
                _kept++;
            });
        }
    }

    private async Task CountAsync()
    {
        IGrainFactory grains = _world.Silo.Grains;
        ChainReport chain = await grains.GetChain(NetworkWorld.ChainId).GetReport();
        PeerReport[] peers = await Task.WhenAll(chain.PeerIds.Select(id => grains.GetPeer(id).GetReport()));
        _kept = peers.Count(static p => p.Connected);
    }
}
