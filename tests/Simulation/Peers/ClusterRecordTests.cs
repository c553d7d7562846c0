using OpSync.Contracts.Peers;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Peers;

/// <summary>Whom all silos keep out. However many peers are banned, that record is written at a bounded pace; what operators
/// decide does not wait.</summary>
public sealed class ClusterRecordTests
{
    private readonly World _world = new(Plan with { Access = new BlocklistOptions { BlockedNetworksMax = 3 } });

    private IClusterGrain Cluster => _world.Grains.GetCluster();

    private string[] Subjects => [.. _world.Wait(Cluster.List()).Entries.Select(static e => e.Subject)];

    /// <summary>How often it was written, and how many are kept out.</summary>
    private (int Writes, int Bans) Counts
    {
        get
        {
            int bans = Subjects.Length;   // with that, everything sent before has arrived
            return (_world.Disk.Writes.GetValueOrDefault("cluster"), bans);
        }
    }

    [Fact]
    public void Storm_of_bans_is_written_once_in_a_period()
    {
        for (int peer = 0; peer < 500; peer++) Ban(peer);
        Assert.Equal((1, 1), Counts);   // the first at once

        _world.RunOn(BlocklistOptions.BanWritePeriod * 1.1);
        Assert.Equal((2, 500), Counts);

        _world.RunOn(BlocklistOptions.BanWritePeriod);
        Ban(500);
        Assert.Equal((3, 501), Counts);   // nothing was written for a period
    }

    [Fact]
    public void Storm_fills_no_memory_while_it_waits()
    {
        for (int peer = 0; peer < 1_026; peer++) Ban(peer);
        Assert.Equal((2, 1_024), Counts);   // the list is full, too
    }

    [Fact]
    public void Decision_of_an_operator_is_written_at_once_with_what_waits()
    {
        Ban(1);
        Ban(2);
        Ban(3, byOperator: true);
        Assert.Equal((2, 3), Counts);

        Ban(3, byOperator: true);   // said again
        Ban(4);
        Readmit(3);
        Assert.Equal((3, 3), Counts);

        Ban(5);
        Readmit(1);   // it was banned for longer
        Assert.Equal((4, 3), Counts);

        Ban(6);
        Assert.Equal(BlockVerdict.Done, Block("198.51.100.0/24"));
        Assert.Equal((5, 5), Counts);
    }

    [Fact]
    public void Ban_that_waits_is_written_when_the_grain_goes()
    {
        Ban(1);
        Ban(2);
        Assert.Equal((1, 1), Counts);
        _world.Deactivate(Cluster);
        Assert.Equal((2, 2), Counts);
    }

    [Fact]
    public void Bans_that_ended_by_themselves_are_taken_out_at_the_same_pace()
    {
        for (int peer = 0; peer < 100; peer++) Ban(peer);
        _world.RunOn(BlocklistOptions.BanWritePeriod * 1.1);
        Assert.Equal((2, 100), Counts);
        _world.Time.Slept += TimeSpan.FromHours(1);
        for (int peer = 0; peer < 100; peer++) Readmit(peer);
        Assert.Equal((3, 0), Counts);
    }

    [Fact]
    public void List_that_is_full_says_so_and_takes_more_when_a_block_has_ended()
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
        new PeerBanUpdate($"peer {peer}", IsBanned: true, _world.Agenda.Wall.Date.AddHours(1), [], byOperator, 1)));

    private void Readmit(int peer) =>
        _world.Wait(Cluster.ReportPeerBan(new PeerBanUpdate($"peer {peer}", IsBanned: false, null, [], ByOperator: false, 2)));
}
