using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class WindowSharesTests
{
    private const long MiB = 1 << 20;
    private readonly WindowShares _shares = new(100 * MiB, 10_000);

    private WindowShare Claim(string id, int priority = 0, long mib = 64, int blocks = 4_096, double at = 0) =>
        _shares.UpdateClaim(new RangeKey(10, id, 1), priority, new WindowShare(mib * MiB, blocks), TimeSpan.FromSeconds(at));

    [Fact]
    public void Range_alone_gets_what_it_wants() => Assert.Equal(new WindowShare(64 * MiB, 4_096), Claim("a"));

    /// <summary>If its store takes nothing, it holds for ever what it has asked for.</summary>
    [Fact]
    public void Chain_alone_leaves_memory_to_the_others()
    {
        WindowShares shares = new(100 * MiB, 10_000, chains: 2);
        Assert.Equal(75 * MiB, Claim(10).Bytes);
        Assert.Equal(50 * MiB, Claim(20).Bytes);
        Assert.Equal(50 * MiB, Claim(10).Bytes);

        WindowShare Claim(ulong chain) =>
            shares.UpdateClaim(new RangeKey(chain, "a", 1), 0, new WindowShare(100 * MiB, 100), TimeSpan.Zero);
    }

    /// <summary>A range keeps what it has fetched. If its store hangs, a short range of another chain must not let it fill the
    /// memory.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 100)]
    public void Chain_leaves_memory_to_the_others_while_they_have_ranges_too(int priority, long otherMib)
    {
        WindowShares shares = new(100 * MiB, 10_000, chains: 2);
        Claim(20, "a", 0, otherMib);
        Assert.Equal(75 * MiB, Claim(10, "a", priority, 100));
        Assert.Equal(75 * MiB, Claim(10, "b", priority, 100) + Claim(10, "a", priority, 100));

        long Claim(ulong chain, string id, int urgency, long mib) =>
            shares.UpdateClaim(new RangeKey(chain, id, 1), urgency, new WindowShare(mib * MiB, 100), TimeSpan.Zero).Bytes;
    }

    [Fact]
    public void Chain_has_memory_beside_one_that_is_more_urgent_and_wants_everything()
    {
        WindowShares shares = new(80 * MiB, 10_000, chains: 2);
        WindowShare all = new(80 * MiB, 100);
        shares.UpdateClaim(new RangeKey(10, "a", 1), 1, all, TimeSpan.Zero);
        Assert.Equal(10 * MiB, shares.UpdateClaim(new RangeKey(20, "a", 1), 0, all, TimeSpan.Zero).Bytes);
    }

    /// <summary>One after the other fetches all that it may, and its store takes nothing.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(30)]
    public void Chains_that_stall_leave_memory_to_the_last_one(int chains)
    {
        WindowShares shares = new(100 * MiB, 10_000, chains);
        long[] held = new long[chains];
        for (int stalled = 1; stalled < chains; stalled++)
        {
            for (int round = 0; round < 3; round++)
            {
                for (int chain = 1; chain <= stalled; chain++) held[chain] = Math.Max(held[chain], Claim(chain));
            }
        }

        Assert.InRange(held[1], 50 * MiB, 75 * MiB);   // alone, a chain has most of it, however many there are
        Assert.InRange(held.Sum(), 0, 75 * MiB);
        Assert.InRange(Claim(0), 25 * MiB / (chains - 1), 25 * MiB);

        long Claim(int chain) => shares.UpdateClaim(
            new RangeKey((ulong)chain, "a", 1), 0, new WindowShare(100 * MiB, 100), TimeSpan.Zero, held[chain]).Bytes;
    }

    [Fact]
    public void Chains_whose_stores_take_blocks_share_all_of_the_memory()
    {
        WindowShares shares = new(90 * MiB, 10_000, chains: 3);
        long[] given = [];
        for (int round = 0; round < 3; round++) given = [Claim(1), Claim(2), Claim(3)];
        Assert.Equal([30 * MiB, 30 * MiB, 30 * MiB], given);

        long Claim(ulong chain) =>
            shares.UpdateClaim(new RangeKey(chain, "a", 1), 0, new WindowShare(100 * MiB, 100), TimeSpan.Zero).Bytes;
    }

    [Fact]
    public void Equals_share_equally_and_what_one_does_not_need_goes_to_the_others()
    {
        Claim("a");
        Claim("b");
        Assert.Equal(50 * MiB, Claim("a").Bytes);
        Assert.Equal(50 * MiB, Claim("b").Bytes);
        Assert.Equal(10 * MiB, Claim("b", mib: 10).Bytes);
        Assert.Equal(64 * MiB, Claim("a").Bytes);
    }

    [Fact]
    public void Urgent_range_comes_first_and_the_others_keep_a_little()
    {
        Claim("backfill", mib: 100);
        Assert.Equal(99 * MiB, Claim("urgent", priority: 5, mib: 1_000).Bytes);
        Assert.Equal(MiB, Claim("backfill", mib: 100).Bytes);
        Assert.Equal(8 * MiB, Claim("urgent", priority: 5, mib: 8).Bytes);
        Assert.Equal(92 * MiB, Claim("backfill", mib: 100).Bytes);
    }

    [Fact]
    public void Range_that_leaves_or_falls_silent_takes_nothing_any_more()
    {
        Claim("a");
        Claim("b");
        _shares.Release(new RangeKey(10, "a", 1));
        Assert.Equal(64 * MiB, Claim("b", at: 1).Bytes);
        Claim("a", at: 1);
        Assert.Equal(50 * MiB, Claim("b", at: 1 + WindowShares.ClaimTimeout.TotalSeconds).Bytes);
        Assert.Equal(64 * MiB, Claim("b", at: 1.1 + WindowShares.ClaimTimeout.TotalSeconds).Bytes);
    }

    [Fact]
    public void Shares_of_any_ranges_together_never_exceed_the_whole()
    {
        Random random = new(1);
        for (int round = 0; round < 200; round++)
        {
            WindowShares shares = new(random.NextInt64(1, 200 * MiB), random.Next(1, 20_000));
            (RangeKey Key, int Priority, WindowShare Wanted)[] ranges =
            [
                .. Enumerable.Range(0, random.Next(1, 40)).Select(i =>
                    (new RangeKey(10, $"{i}", 1), random.Next(3),
                        new WindowShare(random.NextInt64(100 * MiB), random.Next(5_000))))
            ];
            foreach (var (key, priority, wanted) in ranges) shares.UpdateClaim(key, priority, wanted, TimeSpan.Zero);
            WindowShare[] given = [.. ranges.Select(r => shares.UpdateClaim(r.Key, r.Priority, r.Wanted, TimeSpan.Zero))];
            Assert.True(given.Sum(g => g.Bytes) <= shares.Bytes, $"round {round}");
            Assert.True(given.Sum(g => g.Blocks) <= shares.Blocks, $"round {round}");
        }
    }
}
