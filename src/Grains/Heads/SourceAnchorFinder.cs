using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Heads;

namespace OpSync.Grains.Heads;

/// <summary>Requests the anchor of an old range from the trusted sources, if its height is finalized.</summary>
internal static class SourceAnchorFinder
{
    /// <param name="sources">Null if this silo does not serve the chain.</param>
    public static async Task<SourceAnchorResult> FindAsync(
        ulong number, HeadsReport heads, HeadSourceState? sources, IHeadSourcePoller poller)
    {
        if (sources is not { HasSources: true }) return Fail("There is no trusted source to request one from.");
        if (heads.Finalized?.Id.Number is not { } finalized || number > finalized)
            return Fail($"A trusted source supplies one only for finalized blocks, and block {number} is not finalized yet.");
        if (sources.ListVoting(number) is not [_, ..] voting) return Fail("No trusted source is usable now to request one from.");

        (BlockId? block, string? problem) = await poller.FindBlockAsync(heads.ChainId, voting, number);
        return block is null ? Fail($"No trusted source returned block {number} ({problem}).") : new(block, null);
    }

    private static SourceAnchorResult Fail(string problem) => new(null, problem);
}
