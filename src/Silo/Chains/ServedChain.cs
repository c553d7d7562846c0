using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Silo.StateSync;
using OpSync.Sync.Heads;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Chains;

/// <summary>A chain, its rules and its store.</summary>
public sealed record ServedChain
{
    private volatile ServedChain? _reloaded;   // the latest hot-reloaded settings

    /// <summary>Binds a chain to its store.</summary>
    public ServedChain(ChainSpec spec, IBlockStore store)
    {
        Spec = spec;
        Store = store;
        Rules = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', Facts(spec))))[..16]);
        Protocols = [PayloadByNumber.ProtocolId(spec.ChainId), PayloadByNumber.ProtocolIdOfSpec(spec.ChainId)];
    }

    /// <summary>The rules that the fingerprint covers. Forks without a time are left out: a later version that knows one more
    /// fork must compute the same fingerprint.</summary>
    private static IEnumerable<string> Facts(ChainSpec spec)
    {
        yield return $"{spec.ChainId} {spec.Genesis.Number} {spec.Genesis.Hash} {spec.GenesisTime}";
        foreach (BlockTime time in spec.BlockTimes.ToArray()) yield return $"{time.FromNumber} {time.Milliseconds}";
        for (Fork fork = Fork.Regolith; (int)fork < ForkSchedule.Count; fork++)
        {
            if (spec.Forks[fork] is { } time) yield return $"{fork} {time}";
        }
    }

    /// <summary>Rules of the chain.</summary>
    public ChainSpec Spec { get; }

    /// <summary>Fingerprint of <see cref="Spec"/>. If it differs from an earlier one, the configuration has changed.</summary>
    public string Rules { get => _reloaded?.Rules ?? field; private init; }

    public IBlockStore Store { get; }

    /// <summary>The chain's state tries; null if state is neither stored nor served here.</summary>
    public StateTries? Tries { get; init; }

    /// <summary>Options for following the chain's tip. Off by default.</summary>
    public FollowOptions Following { get => _reloaded?.Following ?? field; init; } = new() { IsOn = false };

    /// <summary>Block retention policy; null to retain all blocks.</summary>
    public RetentionPolicy? Retention { get => _reloaded is { } updated ? updated.Retention : field; init; }

    /// <summary>Receipt retention policy. Null retains receipts as long as their blocks.</summary>
    public RetentionPolicy? Receipts { get => _reloaded is { } updated ? updated.Receipts : field; init; } = RetentionPolicy.Day;

    /// <summary>RPC endpoints to fetch blocks from.</summary>
    public IReadOnlyList<BlockEndpoint> Endpoints { get => _reloaded?.Endpoints ?? field; init; } = [];

    /// <summary>Peers and execution clients configured for this chain.</summary>
    public IReadOnlyList<string> Peers { get => _reloaded?.Peers ?? field; init; } = [];

    /// <summary>Peer IDs of all configured data sources: peers, execution clients and RPC endpoints.</summary>
    public IEnumerable<string> ConfiguredSourceIds => Peers.Concat(Endpoints.Select(static e => e.Key.Value));

    /// <summary>
    /// True while signed blocks of the chain are being rejected. A non-canonical block is then accepted only if its parent is
    /// canonical.
    /// </summary>
    public bool IsOnlyLinked { get; set; }

    /// <summary>Both spellings of the protocol id, the one op-node registers first.</summary>
    public IReadOnlyList<string> Protocols { get; }

    /// <summary>Applies a reloaded configuration: hardfork times, follow options, retention and data sources.</summary>
    public void Reload(ServedChain updated)
    {
        Spec.AdoptForkTimes(updated.Spec);
        _reloaded = updated;
    }
}
