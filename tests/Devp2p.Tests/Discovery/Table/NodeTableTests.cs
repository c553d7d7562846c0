using System.Net;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Table;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery.Table;

public class NodeTableTests
{
    private static readonly TimeSpan Recheck = TimeSpan.FromMinutes(5);
    private static readonly Hash32 Self = new(new byte[32]);

    [Fact]
    public void Table_stays_within_its_buckets_and_evicts_unresponsive_nodes()
    {
        NodeTable table = new(Self, Recheck);
        NodeRecord[] records = [.. Enumerable.Range(0, 200).Select(static n => Record(n, $"20.{n}.0.1"))];
        foreach (NodeRecord record in records) table.Add(record, Address(record), default);

        int[] byDistance = [.. records.GroupBy(DistanceOf).Select(static g => Math.Min(g.Count(), NodeTable.BucketSize))];
        Assert.Equal(byDistance.Sum(), table.Count);

        // Half of the nodes never respond. Replacement candidates take their slots while any remain.
        for (int i = 0; table.FindDue(default) is { } due; i++)
        {
            if (i % 2 == 0) table.MarkVerified(due.Contact.SessionKey, isChecked: true, default);
            else table.Fail(due.Contact.SessionKey, default);
        }

        Assert.Equal(table.Count, table.Verified.Count());
        Assert.InRange(table.Count, NodeTable.BucketSize, byDistance.Sum());
    }

    [Fact]
    public void Slots_are_limited_per_public_subnet_but_not_for_private_networks()
    {
        NodeTable table = new(Self, Recheck), local = new(Self, Recheck);
        for (int n = 0; n < 100; n++)
        {
            NodeRecord there = Record(n, $"20.0.0.{n + 1}"), here = Record(n, $"10.0.0.{n + 1}");
            table.Add(there, Address(there), default);
            local.Add(here, Address(here), default);
        }

        Assert.InRange(table.Count, 2, 10);
        Assert.InRange(local.Count, 2 * NodeTable.BucketSize, 100);
    }

    [Fact]
    public void Only_verified_nodes_are_returned_and_only_to_peers_that_can_reach_them()
    {
        NodeTable table = new(Self, Recheck);
        NodeRecord record = Record(1, "10.0.0.1");
        int distance = DistanceOf(record);
        table.Add(record, Address(record), default);
        Assert.Empty(table.At(distance, AddressReach.Loopback));

        // A response from another address does not verify the node.
        table.MarkVerified(new SessionKey(record.Id, Address(Record(1, "10.0.0.2"))), isChecked: true, default);
        Assert.Empty(table.At(distance, AddressReach.Loopback));

        table.MarkVerified(new SessionKey(record.Id, Address(record)), isChecked: true, default);
        Assert.Equal([record], table.At(distance, AddressReach.Private));
        Assert.Empty(table.At(distance, AddressReach.Public));
        Assert.Empty(table.At(distance - 1, AddressReach.Private));
    }

    [Fact]
    public void Verified_node_is_kept_after_one_failed_request_and_removed_after_the_second()
    {
        NodeTable table = new(Self, Recheck);
        NodeRecord record = Record(1, "10.0.0.1");
        SessionKey node = new(record.Id, Address(record));
        table.Add(record, node.Address, default);
        table.MarkVerified(node, isChecked: true, default);
        Assert.Null(table.FindDue(Recheck - TimeSpan.FromTicks(1)));
        Assert.NotNull(table.FindDue(Recheck));

        table.Fail(node, Recheck);
        Assert.Equal((1, null), (table.Count, table.FindDue(Recheck)));
        table.Fail(node, Recheck + TimeSpan.FromSeconds(10));
        Assert.Equal(0, table.Count);
    }

    [Fact]
    public void Newer_record_replaces_the_older_one_and_a_new_address_must_be_verified()
    {
        NodeTable table = new(Self, Recheck);
        NodeRecord first = Record(1, "10.0.0.1", seq: 1), moved = Record(1, "10.0.0.2", seq: 2);
        table.Add(first, Address(first), default);
        table.MarkVerified(new SessionKey(first.Id, Address(first)), isChecked: true, default);
        table.Add(moved, Address(moved), default);
        table.Add(first, Address(first), default);

        TableNode node = table.Find(first.Id)!;
        Assert.Equal((moved, Address(moved), false, 1), (node.Record, node.Address, node.IsVerified, table.Count));
    }

    [Fact]
    public void Closest_returns_the_target_node_first_and_all_nodes_for_a_large_count()
    {
        NodeTable table = new(Self, Recheck);
        NodeRecord[] records = [.. Enumerable.Range(0, 20).Select(static n => Record(n, $"20.{n}.0.1"))];
        foreach (NodeRecord record in records) table.Add(record, Address(record), default);
        Hash32 target = records[7].Id;

        Assert.Equal(target, table.Closest(target, 1).Single().Record.Id);
        Assert.Equal(table.Count, table.Closest(target, 100).Count());
    }

    private static int DistanceOf(NodeRecord record) => NodeDistance.Between(Self, record.Id).Bits;

    private static UdpAddress Address(NodeRecord record) => UdpAddress.From(record.GetUdp()!);

    private static NodeRecord Record(int number, string address, ulong seq = 1)
    {
        using NodeKey key = Keys.Create(5_000 + number);
        return new NodeRecordBuilder().SetEndpoint(IPAddress.Parse(address), 30303, null).Sign(key, seq);
    }
}
