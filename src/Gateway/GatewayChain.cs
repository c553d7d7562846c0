using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway;

/// <summary>A chain as served by the gateway.</summary>
/// <param name="Name">Display name, also usable in paths instead of the chain ID: letters, digits and dashes.</param>
/// <param name="LiveSpec">
/// The chain's rules. All snapshots of a chain's settings share this holder, so that open connections follow reloaded hardfork
/// times.
/// </param>
public sealed record GatewayChain(string Name, ReloadableOptions<ChainSpec> LiveSpec)
{
    /// <summary>The current rules, for one operation.</summary>
    public ChainSpec Spec => LiveSpec.CurrentValue;

    /// <summary>
    /// The JSON object returned by <c>optimism_rollupConfig</c>. If null, the known network's config is used, or one is generated
    /// from the chain spec, without the keys that do not affect blocks.
    /// </summary>
    public ReadOnlyMemory<byte>? RollupConfigJson { get; init; }

    /// <summary>Trusted sources of safe, finalized and L1 references. If empty, requests for those references fail.</summary>
    public IReadOnlyList<TrustedSourceSettings> Sources { get; init; } = [];

    /// <summary>
    /// Whether blocks posted by an administrator are trusted and stored with rank "configured". Otherwise a block is stored only
    /// if an anchor or a stored block references it, and is quarantined until then.
    /// </summary>
    public bool TrustPostedBlocks { get; init; }

    public ulong ChainId => Spec.ChainId;
}
