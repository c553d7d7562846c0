using System.Net;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Serving;
using OpSync.Sync.Fetching;
using Xunit;

namespace OpSync.Silo.Tests.Serving;

/// <summary>Memory for a response is reserved before it is allocated.</summary>
public sealed class ResponseBufferLeaseTests
{
    private static readonly IPAddress Asker = IPAddress.Parse("192.0.2.1"), s_other = IPAddress.Parse("198.51.100.1");

    [Fact]
    public void Buffers_count_against_the_quota_until_the_lease_is_disposed_and_exceeding_it_throws()
    {
        FairShareQuota shares = new(1_000);
        using ResponseBufferLease first = new(shares, Asker);
        Assert.Equal(600, first.Buffers.Take(600).Length);
        Assert.Equal(600, shares.Used);

        ResponseBufferLease second = new(shares, s_other);
        Assert.Throws<MemoryBudgetExceededException>(() => second.Buffers.Take(500));
        Assert.Equal(600, shares.Used);

        first.Dispose();
        first.Dispose();
        second.Dispose();
        Assert.Equal(0, shares.Used);
    }

    [Fact]
    public void Existing_reservation_is_used_first()
    {
        FairShareQuota shares = new(10_000);
        using ResponseBufferLease room = new(shares, Asker);
        Assert.True(room.TryReserve(300));
        room.Buffers.Take(100);
        room.Buffers.Take(200);
        Assert.Equal(300, shares.Used);
        room.Buffers.Take(50);
        Assert.Equal(350, shares.Used);
        Assert.True(room.TryReserve(200));
        Assert.Equal(350, shares.Used);
    }
}
