using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The lowest height that callers' requests for anchors recently needed to be linked to the head.</summary>
/// <remarks>It keeps the minimum of two periods, so a demand lasts 5 to 10 minutes, and a repeated one has no pause.</remarks>
internal sealed class LinkDemand
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(5);

    private (ulong Height, Instant Since)? _current;
    private (ulong Height, Instant Since)? _previous;

    /// <summary>
    /// Records a demand, unless the height is below the finalized head or deeper than a proof of finality may reach. A source
    /// that is stalled or resyncing must not start a backfill of the whole chain.
    /// </summary>
    public void Add(ulong height, BlockId head, BlockId? finalized, Instant now)
    {
        if (height >= head.Number || height < finalized?.Number || head.Number - height > FinalityRule.SignedProofBlocks) return;
        if (_current is var (lowest, since) && now - since < Period)
        {
            _current = (Math.Min(lowest, height), since);
            return;
        }

        _previous = _current;
        _current = (height, now);
    }

    /// <summary>Returns the lowest height in demand, or null.</summary>
    public ulong? Find(Instant now) =>
        new[] { _current, _previous }.Min(demand => now - demand?.Since < 2 * Period ? demand?.Height : null);
}
