using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Storing;

public sealed class RankSupportTests
{
    [Fact]
    public void Each_block_keeps_the_highest_rank_of_the_supports_at_or_above_it()
    {
        TrustRank[] ranks = [TrustRank.Signed, TrustRank.Configured, TrustRank.Safe, TrustRank.Finalized];
        BlockRange run = new(3, 12);
        for (int seed = 0; seed < 500; seed++)
        {
            Random random = new(seed);
            TrustRank withdrawn = ranks[random.Next(3)];
            RankSupport[] supports =
            [
                .. Enumerable.Range(0, random.Next(5))
                    .Select(_ => new RankSupport((ulong)random.Next(13), ranks[random.Next(4)])),
            ];

            (BlockRange Heights, TrustRank Rank)[] lowered = [.. RankSupport.FindLowered(run, withdrawn, supports)];

            for (ulong number = 0; number <= run.Last; number++)
            {
                TrustRank kept =
                    supports.Where(s => s.Number >= number).Select(static s => s.Rank).Append(TrustRank.Caller).Max();
                TrustRank[] expected = run.Contains(number) && kept < withdrawn ? [kept] : [];
                Assert.Equal(expected, lowered.Where(l => l.Heights.Contains(number)).Select(static l => l.Rank));
            }
        }
    }
}
