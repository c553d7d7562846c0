using OpSync.Codec.OpStack;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>Identifies the programs that may ignore the parent hash of a batch: rule F5 of ADR 10.</summary>
internal static class ParentCheck
{
    /// <summary>The first base-consensus that is known to be newer than the fix of its parent check (base/base#4812).</summary>
    private static readonly Version FixedBaseVersion = new(1, 5, 1);

    /// <summary>
    /// kona-node checks the parent hash since 1.7.2, but reports 0.3.2 as its version before 1.9.0, and its L1 head as
    /// <c>current_l1</c> before this release. A source with the check is also trusted for that position.
    /// </summary>
    private static readonly Version FixedKonaVersion = new(1, 10, 0);

    /// <summary>True for kona-node and base-consensus, unless the version names a release with the check.</summary>
    /// <param name="version">The result of <c>optimism_version</c>, or empty. Only op-node writes a "v" before it.</param>
    /// <param name="isKonaFamily">True if another response shows that the program is kona-node or base-consensus.</param>
    public static bool MayBeSkipped(ChainSpec chain, string version, bool isKonaFamily)
    {
        bool isFixedBase = chain.IsBaseChain && ParseRelease(version.TrimStart('v')) >= FixedBaseVersion;
        if (isFixedBase) return false;
        return isKonaFamily ? !IsFixedKona(chain, version) : version is [>= '0' and <= '9', ..];
    }

    /// <summary>True if a kona-node of this version has the check. One with a "v" is from an op-node at its URL.</summary>
    public static bool IsFixedKona(ChainSpec chain, string version) =>
        !chain.IsBaseChain && ParseRelease(version) >= FixedKonaVersion;

    /// <summary>Parses MAJOR.MINOR.PATCH with an optional suffix. Anything else is null, which is below every release.</summary>
    private static Version? ParseRelease(string version) =>
        Version.TryParse(version.Split('-', '+')[0], out Version? parsed) && parsed is { Build: >= 0, Revision: < 0 }
            ? parsed
            : null;
}
