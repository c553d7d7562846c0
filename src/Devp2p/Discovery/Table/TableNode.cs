using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Table;

/// <summary>A node of the table, and how it has behaved.</summary>
internal sealed class TableNode(NodeRecord record, UdpAddress address, TimeSpan now)
{
    public NodeRecord Record { get; private set; } = record;

    public UdpAddress Address { get; private set; } = address;

    public NodeContact Contact => new(Record.PublicKey, Address);

    /// <summary>It has answered at this address. Others are told of no node that has not.</summary>
    public bool IsVerified { get; set; }

    /// <summary>Requests in a row that it did not answer.</summary>
    public int Failures { get; set; }

    public TimeSpan CheckAt { get; set; } = now;

    /// <summary>Takes a newer record. At another address the node has to prove itself again.</summary>
    public void Renew(NodeRecord newer, UdpAddress newAddress, TimeSpan now)
    {
        if (newer.Seq <= Record.Seq) return;
        Record = newer;
        if (newAddress == Address) return;
        (Address, IsVerified, Failures, CheckAt) = (newAddress, false, 0, now);
    }
}
