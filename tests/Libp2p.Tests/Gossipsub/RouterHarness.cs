using System.Buffers.Binary;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using Xunit;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>A router with its clock, and peers identified by number.</summary>
internal sealed class RouterHarness(GossipsubOptions? options = null, int seed = 1)
{
    public const string Topic = "/blocks";

    public GossipsubOptions Options { get; } = options ?? new GossipsubOptions();

    public GossipRouter Router { get; } = new(options ?? new GossipsubOptions(), seed);

    public TimeSpan Now { get; set; } = TimeSpan.FromHours(1);

    public int[] Mesh => [.. Router.Find(Topic)!.Mesh.Select(p => NumberOf(p.Id)).Order()];

    public static PeerId Peer(int number)
    {
        byte[] id = [0, 4, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(id.AsSpan(2), number);
        Assert.True(PeerId.TryFromBytes(id, out PeerId? peer));
        return peer;
    }

    public static int NumberOf(PeerId peer) => BinaryPrimitives.ReadInt32BigEndian(peer.Bytes.Span[2..]);

    public static GossipFrame Message(int number, int size = 100, string topic = Topic)
    {
        byte[] data = new byte[size];
        BinaryPrimitives.WriteInt32BigEndian(data, number);
        return GossipFrame.Create(IdOf(number), topic, data);
    }

    public static GossipId IdOf(int number)
    {
        byte[] id = new byte[GossipId.SizeMax];
        BinaryPrimitives.WriteInt32BigEndian(id, number);
        return new GossipId(id);
    }

    /// <summary>Connects peers that subscribe to the topic.</summary>
    public void Connect(IEnumerable<int> peers, bool isOutbound = false, GossipVersion version = GossipVersion.V12)
    {
        foreach (int peer in peers)
        {
            Router.Connect(Peer(peer), version, isOutbound);
            Deliver(peer, rpc => rpc.Subscriptions.Add((Topic, true)));
        }
    }

    /// <summary>Delivers an RPC from a peer.</summary>
    public IReadOnlyList<GossipCommand> Deliver(int peer, Action<GossipRpc> build)
    {
        GossipRpc rpc = new();
        build(rpc);
        return Router.Receive(Peer(peer), rpc, Now);
    }

    public IReadOnlyList<GossipCommand> Graft(int peer) => Deliver(peer, static rpc => rpc.Grafts.Add(Topic));

    /// <summary>Advances the clock one heartbeat at a time and returns the last heartbeat's commands.</summary>
    public IReadOnlyList<GossipCommand> Beat(int times = 1)
    {
        IReadOnlyList<GossipCommand> commands = [];
        for (int i = 0; i < times; i++)
        {
            Now += Options.HeartbeatInterval;
            commands = Router.Heartbeat(Now);
        }
        return commands;
    }

    public GossipArrival Arrive(int peer, GossipFrame message, out IReadOnlyList<GossipCommand> commands) =>
        Router.OnMessage(Peer(peer), message.Topic, message.Id, message.Data.Length, hasCapacity: true, Now, out commands);

    /// <summary>Delivers and validates a message. Returns the peers it is forwarded to.</summary>
    public int[] Pass(int from, GossipFrame message, GossipVerdict verdict = GossipVerdict.Accept)
    {
        Assert.Equal(GossipArrival.New, Arrive(from, message, out _));
        return ReceiversOf(Router.OnValidated(message, verdict, Now));
    }

    public static int[] ReceiversOf(IEnumerable<GossipCommand> commands) =>
        [.. commands.OfType<GossipCommand.Send>().Select(static s => NumberOf(s.Peer)).Order()];

    /// <summary>Peers that get commands of one kind.</summary>
    public static int[] ToldBy<T>(IEnumerable<GossipCommand> commands)
        where T : GossipCommand.Notify => [.. commands.OfType<T>().Select(static c => NumberOf(c.Peer)).Order()];
}
