using OpSync.Contracts.Heads;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Heights;

/// <summary>Selects the head of a stream without the parameter <c>head</c>.</summary>
/// <remarks>
/// An export of a past period is final, because its stream ends and can never report a later reorg. A chain that has no trusted
/// source, or is not followed, gets no finalized head, so such an export would wait forever.
/// </remarks>
internal static class DefaultHead
{
    /// <param name="to">The request's parameter.</param>
    /// <param name="range">The heights that the request resolves to.</param>
    public static async Task<HeadTag> FindAsync(
        string? to, StreamRange range, GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        if (HeightParser.ParseBound(to) is not TimeBound end) return HeadTag.Unsafe;
        HeadsReport heads = await grains.GetHeads(chain.ChainId).GetReport();

        // A daily export may start before this gateway's clock has reached midnight.
        bool hasPassed = end.Time <= time.GetUtcNow() || range.To <= heads.Unsafe?.Id.Number;
        bool getsFinalizedHead = heads.Source is null ? chain.Sources is not [] : heads.State != FollowState.Off;
        return hasPassed && getsFinalizedHead ? HeadTag.Finalized : HeadTag.Unsafe;
    }
}
