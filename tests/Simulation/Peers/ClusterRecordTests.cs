using OpSync.Contracts.Peers;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Peers;

/// <summary>
/// Tests the cluster-wide ban list. Writes for automatic bans are rate limited; operator decisions are persisted immediately.
/// </summary>
public sealed class ClusterRecordTests
{
    private readonly GrainWorld _world = new(Plan with { Access = new BlocklistOptions { BlockedNetworksMax = 3 } });

    private IClusterGrain Cluster => _world.Grains.GetCluster();

    private string[] Subjects => [.. _world.Wait(Cluster.List()).Entries.Select(static e => e.Subject)];

    /// <summary>Number of writes and number of list entries.</summary>
    private (int Writes, int Bans) Counts
    {
        get
        {
            int bans = Subjects.Length;   // this call also flushes all earlier messages
            return (_world.Disk.Writes.GetValueOrDefault("cluster"), bans);
        }
    }

    [Fact]
    public void Burst_of_bans_is_persisted_once_per_period()
    {
        for (int peer = 0; peer < 500; peer++) Ban(peer);
        Assert.Equal((1, 1), Counts);   // the first ban is written immediately

        _world.RunOn(BlocklistOptions.BanWritePeriod * 1.1);
        Assert.Equal((2, 500), Counts);

        _world.RunOn(BlocklistOptions.BanWritePeriod);
        Ban(500);
        Assert.Equal((3, 501), Counts);   // nothing was written for a period
    }

    [Fact]
    public void Burst_of_1026_bans_forces_an_early_write_and_the_list_is_capped_at_1024()
    {
        for (int peer = 0; peer < 1_026; peer++) Ban(peer);
        Assert.Equal((2, 1_024), Counts);   // the list is full, too
    }

    [Fact]
    public void Operator_decision_is_persisted_immediately_along_with_pending_bans()
    {
        Ban(1);
        Ban(2);
        Ban(3, byOperator: true);
        Assert.Equal((2, 3), Counts);

        Ban(3, byOperator: true);   // repeated
        Ban(4);
        Readmit(3);
        Assert.Equal((3, 3), Counts);

        Ban(5);
        Readmit(1);   // before its ban expires
        Assert.Equal((4, 3), Counts);

        Ban(6);
        Assert.Equal(BlockVerdict.Done, Block("198.51.100.0/24"));
        Assert.Equal((5, 5), Counts);
    }

    [Fact]
    public void Pending_ban_is_persisted_on_deactivation()
    {
        Ban(1);
        Ban(2);
        Assert.Equal((1, 1), Counts);
        _world.Deactivate(Cluster);
        Assert.Equal((2, 2), Counts);
    }

    [Fact]
    public void Expired_bans_are_removed_with_the_same_write_rate_limit()
    {
        for (int peer = 0; peer < 100; peer++) Ban(peer);
        _world.RunOn(BlocklistOptions.BanWritePeriod * 1.1);
        Assert.Equal((2, 100), Counts);
        _world.Time.Slept += TimeSpan.FromHours(1);
        for (int peer = 0; peer < 100; peer++) Readmit(peer);
        Assert.Equal((3, 0), Counts);
    }

    [Fact]
    public void Full_blocklist_rejects_entries_until_one_expires()
    {
        Assert.All((string[])["198.51.100.1", "198.51.100.2", "2001:db8::/32"], n => Assert.Equal(BlockVerdict.Done, Block(n)));
        Assert.Equal(BlockVerdict.Full, Block("198.51.100.3"));
        Assert.Equal(BlockVerdict.Done, Block("198.51.100.2", _world.Now.AddMinutes(1)));
        Assert.Equal(BlockVerdict.Malformed, Block("198.51.100.256"));

        _world.Pass(60);

        Assert.Equal(BlockVerdict.Done, Block("198.51.100.3"));
        Assert.Equal(["198.51.100.1", "198.51.100.3", "2001:db8::/32"], Subjects);
    }

    private BlockVerdict Block(string network, DateTimeOffset? until = null) => _world.Wait(Cluster.BlockNetwork(network, until));

    private void Ban(int peer, bool byOperator = false) => _world.Wait(Cluster.ReportPeerBan(
        new PeerBanUpdate($"peer {peer}", IsBanned: true, _world.Scheduler.Wall.Date.AddHours(1), [], byOperator, 1)));

    private void Readmit(int peer) =>
        _world.Wait(Cluster.ReportPeerBan(new PeerBanUpdate($"peer {peer}", IsBanned: false, null, [], ByOperator: false, 2)));
}
