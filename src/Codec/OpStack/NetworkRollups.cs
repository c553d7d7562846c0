namespace OpSync.Codec.OpStack;

/// <summary>Writes a chain's rollup config in the format of <c>optimism_rollupConfig</c>.</summary>
/// <remarks>
/// For a known network this includes the keys that OpSync does not use, because other parsers require them. For other chains it
/// has only the keys of <see cref="RollupConfig.Write"/>.
/// </remarks>
public static class NetworkRollups
{
    /// <summary>UTF-8 that <see cref="RollupConfig.TryRead"/> reads back to an equal chain.</summary>
    public static byte[] Write(ChainSpec chain) =>
        chain.Network is { } name && SuperchainRegistry.TryGet(name, out _, out ReadOnlyMemory<byte> rollup)
            ? rollup.ToArray() : RollupConfig.Write(chain);
}
