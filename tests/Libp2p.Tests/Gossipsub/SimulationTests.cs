using System.Buffers.Binary;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.TestKit;
using Xunit;
using static OpSync.Libp2p.Tests.Gossipsub.RouterHarness;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>Many routers in one process, exchanging messages in the wire format.</summary>
public sealed class SimulationTests
{
    private const int Nodes = 30;
    private const int Messages = 60;

    private sealed record Parcel(int From, int To, GossipRpc? Rpc, GossipFrame? Message);

    /// <summary>
    /// With 29 links, announcements compensate for losses in the mesh. With 6, all peers are in the mesh and receive no
    /// announcements.
    /// </summary>
    [Theory]
    [InlineData(1, Nodes - 1, 0.3)]
    [InlineData(2, 6, 0.05)]
    [InlineData(3, 6, 0)]
    public void Every_message_reaches_every_node_despite_lossy_links(int number, int links, double loss)
    {
        Random random = Seeds.Create(number);
        RouterHarness[] nodes = [.. Enumerable.Range(0, Nodes).Select(i => new RouterHarness(seed: number * 1_000 + i))];
        HashSet<int>[] received = [.. nodes.Select(static _ => new HashSet<int>())];
        List<Parcel> underWay = [];
        int copies = 0;
        for (int node = 0; node < Nodes; node++)
        {
            Do(node, nodes[node].Router.Subscribe(Topic, nodes[node].Now));
            for (int link = 1; link <= (links + 1) / 2; link++) Connect(node, (node + link * link) % Nodes);
        }

        for (int beat = 0; beat < 20 + Messages + 20; beat++)
        {
            for (int node = 0; node < Nodes; node++) Do(node, nodes[node].Beat());
            if (beat is >= 20 and < 20 + Messages)
            {
                int author = random.Next(Nodes);
                received[author].Add(beat);
                GossipFrame message = Message(beat, size: 2_000);
                Assert.True(nodes[author].Router.Publish(message, nodes[author].Now, out IReadOnlyList<GossipCommand> commands));
                Do(author, commands);
            }
            while (underWay.Count > 0) Deliver();
        }

        Assert.All(received, static messages => Assert.Equal(Messages, messages.Count));
        Assert.All(nodes, static node => Assert.InRange(node.Mesh.Length, 3, 12));
        if (loss > 0) return;
        Assert.InRange(copies, Messages * (Nodes - 1), Messages * Nodes * 6);
        Assert.All(nodes, static node => Assert.All(
            Enumerable.Range(0, Nodes), other => Assert.Equal(0, node.Router.ScoreOf(Peer(other), node.Now))));

        void Connect(int a, int b)
        {
            if (a == b) return;
            Do(a, nodes[a].Router.Connect(Peer(b), GossipVersion.V12, isOutbound: true));
            Do(b, nodes[b].Router.Connect(Peer(a), GossipVersion.V12, isOutbound: false));
        }

        void Do(int from, IReadOnlyList<GossipCommand> commands)
        {
            foreach (GossipCommand command in commands)
            {
                if (command is GossipCommand.Send send)
                    underWay.Add(new Parcel(from, NumberOf(send.Peer), null, send.Message));
                else if (command is GossipCommand.Notify tell)
                    underWay.Add(new Parcel(from, NumberOf(tell.Peer), Pass(tell), null));
            }
        }

        void Deliver()
        {
            // Subscriptions, grafts and prunes are never lost and stay in order. Other messages may be reordered.
            int at = random.Next(2) == 0 ? 0 : random.Next(underWay.Count);
            Parcel parcel = underWay[at];
            bool mayBeLost = parcel.Rpc is not { } reported
                || reported.Subscriptions.Count + reported.Grafts.Count + reported.Prunes.Count == 0;
            if (!mayBeLost)
            {
                at = underWay.FindIndex(p => p.Rpc is not null && p.From == parcel.From && p.To == parcel.To);
                parcel = underWay[at];
            }
            underWay.RemoveAt(at);
            if (mayBeLost && random.NextDouble() < loss) return;

            RouterHarness node = nodes[parcel.To];
            if (parcel.Rpc is { } rpc)
            {
                Do(parcel.To, node.Router.Receive(Peer(parcel.From), rpc, node.Now));
                return;
            }
            copies++;
            GossipFrame message = parcel.Message!;
            if (node.Arrive(parcel.From, message, out IReadOnlyList<GossipCommand> commands) != GossipArrival.New) return;
            Do(parcel.To, commands);
            Assert.True(received[parcel.To].Add(BinaryPrimitives.ReadInt32BigEndian(message.Data.Span)));
            Do(parcel.To, node.Router.OnValidated(message, GossipVerdict.Accept, node.Now));
        }
    }

    private static GossipRpc Pass(GossipCommand.Notify command)
    {
        GossipRpcWriter writer = new();
        writer.Add(command);
        byte[] frame = writer.Take();
        Uvarint.Read(frame, out _, out int size);
        Assert.Equal(GossipRpcVerdict.Ok, GossipRpcReader.Read(frame.AsSpan(size), out GossipRpc rpc));
        return rpc;
    }
}
