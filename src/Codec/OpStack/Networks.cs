using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>Chain-specific facts that the code depends on. All others are in <see cref="SuperchainRegistry"/>.</summary>
public static class Networks
{
    /// <summary>OP Mainnet. Its genesis is the migration block: older blocks have another form.</summary>
    public static ChainSpec OpMainnet { get; } = Get("op-mainnet");

    /// <summary>OP Sepolia.</summary>
    public static ChainSpec OpSepolia { get; } = Get("op-sepolia");

    /// <summary>
    /// Returns a known chain's block signer as of this release, or null for other chains. The signer may rotate; L1 has the
    /// current one.
    /// </summary>
    public static Address? SignerOf(ulong chainId) => SuperchainRegistry.SignerOf(chainId);

    /// <summary>
    /// True if interop is active, so that other chains can invalidate this chain's safe blocks: OP Mainnet, Unichain and their
    /// testnets from Lagoon on. Only an op-supernode, or a node that follows one, detects this.
    /// </summary>
    public static bool HasInterop(ChainSpec chain, DateTimeOffset now) => now >= InteropTime(chain);

    /// <summary>Returns when interop activates on a built-in network, or null if it is not scheduled.</summary>
    /// <remarks>A rollup file can postpone or withdraw it. Without a key for Lagoon, the built-in time applies.</remarks>
    public static DateTimeOffset? InteropTime(ChainSpec chain)
    {
        if (chain.IsLagoonWithdrawn || BuiltInInteropTime(chain) is not { } builtIn) return null;
        ulong activation = Math.Clamp(chain.Forks[Fork.Lagoon] ?? builtIn, builtIn, RollupConfig.TimeMax);
        return DateTimeOffset.FromUnixTimeSeconds((long)activation);
    }

    /// <summary>Returns the built-in time of interop if a rollup file withdraws it; otherwise null.</summary>
    public static DateTimeOffset? WithdrawnInteropTime(ChainSpec chain) =>
        chain.IsLagoonWithdrawn && BuiltInInteropTime(chain) is { } at ? DateTimeOffset.FromUnixTimeSeconds((long)at) : null;

    private static ulong? BuiltInInteropTime(ChainSpec chain)
    {
        // Both chains of a pair begin in the same second.
        ChainSpec? first = chain.ChainId switch { 10 or 130 => OpMainnet, 1_301 or 11_155_420 => OpSepolia, _ => null };
        return first?.Forks[Fork.Lagoon];
    }

    private static ChainSpec Get(string name) => SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _)
        ? chain : throw new InvalidOperationException($"{name} is missing in SuperchainRegistry.txt.");
}
