using System.Runtime.InteropServices;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Table;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>Splits outgoing FINDNODE responses into packets, and validates incoming ones.</summary>
internal static class NodesResponse
{
    /// <summary>Maximum number of packets per response. geth reads no more.</summary>
    public const int PacketsMax = 5;

    public const int RecordsMax = NodeTable.BucketSize;

    /// <summary>Bytes of records in one packet. geth has the same.</summary>
    private const int RecordBytesMax = 1000;

    /// <summary>Sends records as one response. Sends one empty packet if there are none.</summary>
    public static void Send(SessionLayer sessions, Session session, RequestId id, IEnumerable<NodeRecord> records)
    {
        List<List<byte>> packets = [[]];
        foreach (NodeRecord record in records)
        {
            if (packets[^1].Count + record.Bytes.Length > RecordBytesMax)
            {
                if (packets.Count == PacketsMax) break;
                packets.Add([]);
            }

            packets[^1].AddRange(record.Bytes);
        }

        foreach (List<byte> packet in packets)
            sessions.SendResponse(session, MessageWriter.Nodes(id, packets.Count, CollectionsMarshal.AsSpan(packet)));
    }

    /// <summary>Processes one NODES packet.</summary>
    /// <returns>Whether the response is complete.</returns>
    public static bool Receive(Call call, ref MessageReader message, RecordCache cache)
    {
        if (!message.TryReadNodes(out ulong total, out RlpReader records)) return false;
        call.Packets++;
        while (call.Records.Count < RecordsMax && RlpItem.TryRead(ref records, out ReadOnlySpan<byte> item))
        {
            if (!cache.TryRead(item, out NodeRecord? record)) break;   // honest nodes send no invalid records: skip the rest
            int distance = NodeDistance.Between(record.Id, call.Node.Key.Id).Bits;
            if (call.Distances.Contains(distance)) call.Records.Add(record);
        }

        return call.Packets >= (int)Math.Min(total, PacketsMax);
    }
}
