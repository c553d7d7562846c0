using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Options;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Silo.Storing;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Chains;

/// <summary>A running chain: its rules, its store and its current settings.</summary>
/// <remarks>To read several settings consistently, take <see cref="Options"/> once.</remarks>
public sealed class ServedChain
{
    private readonly ReloadableOptions<ChainSpec> _spec;
    private volatile ChainOptions _options = new();

    /// <summary>Binds a chain to its store.</summary>
    public ServedChain(ChainSpec spec, IBlockStore store)
    {
        _spec = spec;
        Store = store;
        Rules = FingerprintOf(spec);
        Protocols = [PayloadByNumber.ProtocolId(spec.ChainId), PayloadByNumber.ProtocolIdOfSpec(spec.ChainId)];
    }

    private static string FingerprintOf(ChainSpec spec) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', Facts(spec))))[..16]);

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

    /// <summary>The current rules, for one operation. The instance changes only if the rules do.</summary>
    public ChainSpec Spec => _spec.CurrentValue;

    /// <summary>The rules, for a component that outlives an operation and must follow reloaded hardfork times.</summary>
    public IOptionsMonitor<ChainSpec> LiveSpec => _spec;

    /// <summary>Fingerprint of <see cref="Spec"/>. If it differs from an earlier one, the configuration has changed.</summary>
    public string Rules { get; private set; }

    public IBlockStore Store { get; }

    /// <summary>The chain's state tries; null if state is neither stored nor served here.</summary>
    public StateTries? Tries { get; init; }

    /// <summary>The current settings.</summary>
    public ChainOptions Options { get => _options; init => _options = value; }

    /// <summary>
    /// True while signed blocks of the chain are being rejected. A non-canonical block is then accepted only if its parent is
    /// canonical.
    /// </summary>
    public bool IsOnlyLinked { get; set; }

    /// <summary>True once a reload has changed the retention of blocks or receipts.</summary>
    public bool IsRetentionReloaded { get; private set; }

    /// <summary>Both spellings of the protocol id, the one op-node registers first.</summary>
    public IReadOnlyList<string> Protocols { get; }

    /// <summary>Publishes a reloaded chain spec and new settings.</summary>
    public void Reload(ChainSpec spec, ChainOptions options)
    {
        if (!spec.HasSameRules(Spec)) _spec.Publish(spec);
        Rules = FingerprintOf(Spec);
        IsRetentionReloaded |= (options.Retention, options.Receipts) != (_options.Retention, _options.Receipts);
        _options = options;
    }
}
