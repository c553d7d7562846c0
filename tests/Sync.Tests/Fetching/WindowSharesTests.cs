using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class WindowSharesTests
{
    private const long MiB = 1 << 20;
    private readonly WindowShares _shares = new(100 * MiB, 10_000);

    private WindowShare Claim(string id, int priority = 0, long mib = 64, int blocks = 4_096, double at = 0) =>
        _shares.UpdateClaim(new RangeKey(10, id, 1), priority, new WindowShare(mib * MiB, blocks), TimeSpan.FromSeconds(at));

    [Fact]
    public void Single_range_gets_all_the_bytes_and_blocks_it_claims() =>
        Assert.Equal(new WindowShare(64 * MiB, 4_096), Claim("a"));

    /// <summary>If its store stalls, a chain holds the memory for its requests indefinitely.</summary>
    [Fact]
    public void Sole_active_chain_gets_75_percent_of_the_memory_and_half_once_a_second_claims_it()
    {
        WindowShares shares = new(100 * MiB, 10_000, chains: 2);
        Assert.Equal(75 * MiB, Claim(10).Bytes);
        Assert.Equal(50 * MiB, Claim(20).Bytes);
        Assert.Equal(50 * MiB, Claim(10).Bytes);

        WindowShare Claim(ulong chain) =>
            shares.UpdateClaim(new RangeKey(chain, "a", 1), 0, new WindowShare(100 * MiB, 100), TimeSpan.Zero);
    }

    /// <summary>
    /// A range keeps what it has fetched. If its store hangs, a short range on another chain must not allow it to use all the
    /// memory.
    /// </summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 100)]
    public void Ranges_of_one_chain_get_75_percent_of_the_memory_even_if_another_chain_needs_little(int priority, long otherMib)
    {
        WindowShares shares = new(100 * MiB, 10_000, chains: 2);
        Claim(20, "a", 0, otherMib);
        Assert.Equal(75 * MiB, Claim(10, "a", priority, 100));
        Assert.Equal(75 * MiB, Claim(10, "b", priority, 100) + Claim(10, "a", priority, 100));

        long Claim(ulong chain, string id, int urgency, long mib) =>
            shares.UpdateClaim(new RangeKey(chain, id, 1), urgency, new WindowShare(mib * MiB, 100), TimeSpan.Zero).Bytes;
    }

    [Fact]
    public void Chain_gets_memory_even_when_a_more_urgent_chain_requests_all_of_it()
    {
        WindowShares shares = new(80 * MiB, 10_000, chains: 2);
        WindowShare all = new(80 * MiB, 100);
        shares.UpdateClaim(new RangeKey(10, "a", 1), 1, all, TimeSpan.Zero);
        Assert.Equal(10 * MiB, shares.UpdateClaim(new RangeKey(20, "a", 1), 0, all, TimeSpan.Zero).Bytes);
    }

    /// <summary>One chain after another fetches up to its limit while its store is stalled.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(30)]
    public void Chains_with_stalled_stores_together_hold_at_most_75_percent_of_the_memory(int chains)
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

        Assert.InRange(held[1], 50 * MiB, 75 * MiB);   // a single active chain gets most of the memory, for any chain count
        Assert.InRange(held.Sum(), 0, 75 * MiB);
        Assert.InRange(Claim(0), 25 * MiB / (chains - 1), 25 * MiB);

        long Claim(int chain) => shares.UpdateClaim(
            new RangeKey((ulong)chain, "a", 1), 0, new WindowShare(100 * MiB, 100), TimeSpan.Zero, held[chain]).Bytes;
    }

    [Fact]
    public void Chains_with_working_stores_share_all_of_the_memory()
    {
        WindowShares shares = new(90 * MiB, 10_000, chains: 3);
        long[] given = [];
        for (int round = 0; round < 3; round++) given = [Claim(1), Claim(2), Claim(3)];
        Assert.Equal([30 * MiB, 30 * MiB, 30 * MiB], given);

        long Claim(ulong chain) =>
            shares.UpdateClaim(new RangeKey(chain, "a", 1), 0, new WindowShare(100 * MiB, 100), TimeSpan.Zero).Bytes;
    }

    [Fact]
    public void Equal_priorities_share_equally_and_unused_memory_is_redistributed()
    {
        Claim("a");
        Claim("b");
        Assert.Equal(50 * MiB, Claim("a").Bytes);
        Assert.Equal(50 * MiB, Claim("b").Bytes);
        Assert.Equal(10 * MiB, Claim("b", mib: 10).Bytes);
        Assert.Equal(64 * MiB, Claim("a").Bytes);
    }

    [Fact]
    public void Urgent_range_has_priority_and_other_ranges_keep_a_small_share()
    {
        Claim("backfill", mib: 100);
        Assert.Equal(99 * MiB, Claim("urgent", priority: 5, mib: 1_000).Bytes);
        Assert.Equal(MiB, Claim("backfill", mib: 100).Bytes);
        Assert.Equal(8 * MiB, Claim("urgent", priority: 5, mib: 8).Bytes);
        Assert.Equal(92 * MiB, Claim("backfill", mib: 100).Bytes);
    }

    [Fact]
    public void Range_loses_its_memory_share_when_its_claim_is_released_or_expires()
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
    public void Sum_of_shares_never_exceeds_the_total()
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
