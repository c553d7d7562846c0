using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class MissingRangeEstimatorTests
{
    private static readonly BlockRange All = new(1, 20_000);

    [Fact]
    public void Boundary_of_a_peer_history_is_found_in_few_requests()
    {
        foreach (ulong end in (ulong[])[1, 2, 300, 7_000, 14_999, 19_990])
        {
            // Top-down, like a range sync. The peer has either the blocks above the boundary or those below it.
            Assert.InRange(Ask(height => height >= end), 0, 60);
            Assert.InRange(Ask(height => height < end), 0, 60);
        }

        static int Ask(Func<ulong, bool> isHeld)
        {
            MissingRangeEstimator guess = default;
            int lacking = 0;
            for (ulong height = All.Last; height >= All.First; height--)
            {
                if (guess.Covers(height, All)) continue;
                if (isHeld(height)) guess.OnServed(height);
                else
                {
                    guess.OnNotFound(height);
                    lacking++;
                }
            }

            return lacking;
        }
    }

    [Fact]
    public void Short_gaps_form_no_missing_range_and_a_served_block_clears_a_long_one()
    {
        MissingRangeEstimator guess = default;
        for (ulong height = 1_000; height > 900; height--)
        {
            Assert.False(guess.Covers(height, All));
            if (height % 8 == 0) guess.OnServed(height);
            else guess.OnNotFound(height);
        }

        for (ulong height = 800; height > 700; height--) guess.OnNotFound(height);
        Assert.True(guess.Covers(750, All));
        Assert.True(guess.OnServed(750));
        Assert.False(guess.Covers(749, All));
    }
}
