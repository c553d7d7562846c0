using System.Net;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Peers;
using OpSync.Silo.Cluster;
using Xunit;

namespace OpSync.Grains.Tests.Cluster;

public sealed class ClusterHealthTests
{
    /// <param name="store">One character per round: + if this silo's store probe succeeds.</param>
    /// <param name="other">The other silo has the store (+), lacks it (-), stops (s), is silent (x) or is older (o).</param>
    [Theory]
    [InlineData("+-----", "++++++", true, false)]
    [InlineData("--+--+--", "++++++++", false, false)]
    [InlineData("+-------", "+++++---", false, false)]   // the other silo notices the outage later
    [InlineData("------+", "----+++", false, false)]     // and its end sooner
    [InlineData("+-----", "+sssss", false, false)]
    [InlineData("+---", "+xxx", false, true)]
    [InlineData("+---+++", "+xxx+++", false, true)]      // it may still learn of its eviction
    [InlineData("+---++++", "+xxx++++", false, false)]
    [InlineData("++++", "+xxx", false, false)]
    [InlineData("+-----", "oooooo", false, true)]
    public void Silo_evacuates_or_stands_by_only_if_the_fault_is_its_own(
        string store, string other, bool evacuates, bool isIsolated)
    {
        SiloObservation silo = new(SiloAddress.New(IPAddress.Loopback, 1, 1), "other");
        ClusterHealth health = new();
        bool hasEvacuated = false;
        foreach ((char own, char reported) in store.Zip(other))
        {
            SiloProbeReport report = new(HasStore: reported != '-', IsStarted: true, IsStopping: reported == 's', []);
            if (reported != 'o') silo = silo.After(reported == 'x' ? null : report);
            health = health.After(own == '+', [silo]);
            hasEvacuated |= health.MustEvacuate;
        }

        Assert.Equal((evacuates, isIsolated), (hasEvacuated, health.IsIsolated));
    }

    [Theory]
    [InlineData("+++", "+++", false, false)]
    [InlineData("+++", "++x", true, false)]        // it may be cut off and evicted
    [InlineData("+--", "+xx", false, false)]
    [InlineData("+----+", "+xxx++", true, true)]   // a network interruption during the outage
    [InlineData("+----+", "+xxx+x", true, true)]   // one late response is no evidence
    [InlineData("+----+", "++++xx", true, false)]
    public void Silo_reads_the_membership_when_in_doubt_and_discards_votes_from_an_outage(
        string store, string other, bool readsMembership, bool isVoteStale)
    {
        SiloObservation silo = new(SiloAddress.New(IPAddress.Loopback, 1, 1), "other");
        ClusterHealth health = new();
        foreach ((char own, char reported) in store.Zip(other))
        {
            SiloProbeReport report = new(HasStore: own == '+', IsStarted: true, IsStopping: false, []);
            silo = silo.After(reported == 'x' ? null : report);
            health = health.After(own == '+', [silo]);
        }

        Assert.Equal((readsMembership, isVoteStale), (health.MustReadMembership(version: 0), health.IsVoteStale(silo.Address)));
    }

    /// <summary>The other silos still respond to one that they evicted while it was frozen.</summary>
    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void Silo_reads_the_membership_table_if_another_has_a_newer_one(long reported, bool reads)
    {
        SiloProbeReport report = new(HasStore: true, IsStarted: true, IsStopping: false, []) { MembershipVersion = reported };
        SiloObservation other = new SiloObservation(SiloAddress.New(IPAddress.Loopback, 1, 1), "other").After(report);

        Assert.Equal(reads, new ClusterHealth().After(hasStoreResponded: true, [other]).MustReadMembership(version: 5));
    }

    [Theory]
    [InlineData(false, 6, false, true)]
    [InlineData(false, 6, true, false)]
    [InlineData(false, 4, false, false)]   // the other silo has not seen this one join yet
    [InlineData(true, 6, false, false)]    // Orleans reads the table itself
    public void Silo_without_the_store_learns_of_its_eviction_from_a_newer_table(
        bool hasStore, long version, bool isListed, bool wasEvicted)
    {
        SiloAddress self = SiloAddress.New(IPAddress.Loopback, 2, 1);
        SiloProbeReport report = new(HasStore: false, IsStarted: true, IsStopping: false, [])
        {
            MembershipVersion = version,
            Members = isListed ? [self.ToParsableString()] : [],
        };
        SiloObservation other = new SiloObservation(SiloAddress.New(IPAddress.Loopback, 1, 1), "other").After(report);
        Assert.Equal(wasEvicted, new ClusterHealth().After(hasStore, [other]).WasEvicted(self, activeIn: 5));
    }

    [Theory]
    [InlineData(false, SiloState.Unreachable)]
    [InlineData(true, SiloState.NoDatabase)]
    public void First_failed_probe_appears_in_the_status_but_moves_no_grain(bool responds, SiloState shown)
    {
        SiloProbeReport healthy = new(HasStore: true, IsStarted: true, IsStopping: false, []);
        SiloObservation silo = new SiloObservation(SiloAddress.New(IPAddress.Loopback, 1, 1), "other").After(healthy);

        silo = silo.After(responds ? healthy with { HasMissedStoreProbe = true } : null);

        Assert.Equal(shown, silo.State);
        Assert.True(new ClusterHealth().After(hasStoreResponded: true, [silo]).HasMissedProbe);
        Assert.True(silo is { IsAvailable: true, HasStore: true });
        Assert.Equal(SiloState.Active, silo.After(healthy).State);
    }

    [Theory]
    [InlineData(1, true, false)]
    [InlineData(2, false, false)]
    [InlineData(2, true, true)]
    public void Database_is_down_after_two_failed_probes_unless_another_silo_reaches_it(int misses, bool otherMissed, bool isDown)
    {
        SiloProbeReport report = new(HasStore: true, IsStarted: true, IsStopping: false, [])
        {
            HasMissedStoreProbe = otherMissed,
        };
        SiloObservation other = new SiloObservation(SiloAddress.New(IPAddress.Loopback, 1, 1), "other").After(report);
        ClusterHealth health = Enumerable.Range(0, misses).Aggregate(new ClusterHealth(), (h, _) => h.After(false, [other]));
        Assert.Equal(isDown, health.IsDatabaseDown);
    }

    [Fact]
    public void Only_silo_of_a_cluster_continues_without_the_store()
    {
        ClusterHealth health = Enumerable.Range(0, 10).Aggregate(new ClusterHealth(), static (h, _) => h.After(false, []));
        Assert.Equal((false, false, false), (health.HasStore, health.IsIsolated, health.MustEvacuate));
    }
}
