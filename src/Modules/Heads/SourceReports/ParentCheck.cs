using OpSync.Codec.OpStack;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>Identifies the programs that may ignore the parent hash of a batch: rule F5 of ADR 10.</summary>
internal static class ParentCheck
{
    /// <summary>The first base-consensus that is known to be newer than the fix of its parent check (base/base#4812).</summary>
    private static readonly Version FixedBaseVersion = new(1, 5, 1);

    /// <summary>True for kona-node, whose version does not identify its release, and for an older base-consensus.</summary>
    /// <param name="version">The result of <c>optimism_version</c>, or empty. Only op-node writes a "v" before it.</param>
    /// <param name="isKonaFamily">True if another response shows that the program is kona-node or base-consensus.</param>
    public static bool MayBeSkipped(ChainSpec chain, string version, bool isKonaFamily)
    {
        bool isFixed = chain.IsBaseChain && Version.TryParse(version.TrimStart('v').Split('-', '+')[0], out Version? parsed)
            && parsed >= FixedBaseVersion;
        return (isKonaFamily || version is [>= '0' and <= '9', ..]) && !isFixed;
    }
}
