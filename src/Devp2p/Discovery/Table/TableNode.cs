using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Table;

/// <summary>A routing table entry and its liveness state.</summary>
internal sealed class TableNode(NodeRecord record, UdpAddress address, TimeSpan now)
{
    public NodeRecord Record { get; private set; } = record;

    public UdpAddress Address { get; private set; } = address;

    public NodeContact Contact => new(Record.PublicKey, Address);

    /// <summary>True if the node has responded at this address. Only verified nodes are included in responses.</summary>
    public bool IsVerified { get; set; }

    /// <summary>Number of consecutive timeouts.</summary>
    public int Failures { get; set; }

    public TimeSpan CheckAt { get; set; } = now;

    /// <summary>Applies a newer record. If the address changed, the node must be verified again.</summary>
    public void Renew(NodeRecord newer, UdpAddress newAddress, TimeSpan now)
    {
        if (newer.Seq <= Record.Seq) return;
        Record = newer;
        if (newAddress == Address) return;
        Address = newAddress;
        IsVerified = false;
        Failures = 0;
        CheckAt = now;
    }
}
