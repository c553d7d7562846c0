using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Detects a stream with <c>follow=true</c> that would wait forever, because it does not fetch blocks.</summary>
internal static class LowestBlockCheck
{
    /// <summary>Returns true if a height is below all stored blocks, and neither the backfill nor a range fetches it.</summary>
    public static async Task<bool> IsOutOfReachAsync(IGrainFactory grains, GatewayChain chain, ulong number)
    {
        if (!await IsBelowStoredAsync()) return false;
        HeadsReport heads = await grains.GetHeads(chain.ChainId).GetReport();
        if (StreamBounds.Of(heads, HeadTag.Unsafe, chain.Spec.Genesis).IsFollowed(number)) return false;
        foreach (string id in (await grains.GetChain(chain.ChainId).GetReport()).OpenRangeIds)
        {
            if ((await grains.GetRange(chain.ChainId, id).GetReport()).First <= number) return false;
        }

        return await IsBelowStoredAsync();   // a range may have completed meanwhile

        // The genesis block is fetched on demand, so it does not count as the lowest one.
        async Task<bool> IsBelowStoredAsync()
        {
            BlockRange heights = new(Math.Min(number, chain.Spec.Genesis.Number + 1), long.MaxValue);
            BlockRunList stored = await grains.GetReader(chain.ChainId).GetRuns(heights);
            return stored.Runs is [var lowest, ..] && lowest.Range.First > number;
        }
    }
}
