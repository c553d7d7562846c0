using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>An action that the router requests. Commands are executed immediately and in order.</summary>
internal closed record GossipCommand
{
    internal closed record Notify(PeerId Peer) : GossipCommand;

    /// <summary>We subscribed to a topic, or left it.</summary>
    internal sealed record Subscription(PeerId Peer, string Topic, bool IsOn) : Notify(Peer);

    /// <summary>The peer is in our mesh from now on.</summary>
    internal sealed record Graft(PeerId Peer, string Topic) : Notify(Peer);

    /// <summary>Removes the peer from our mesh; it must not graft during the backoff.</summary>
    internal sealed record Prune(PeerId Peer, string Topic, TimeSpan Backoff) : Notify(Peer);

    /// <summary>Messages that we have.</summary>
    internal sealed record IHave(PeerId Peer, string Topic, IReadOnlyList<GossipId> Ids) : Notify(Peer);

    /// <summary>Messages that we ask for.</summary>
    internal sealed record IWant(PeerId Peer, IReadOnlyList<GossipId> Ids) : Notify(Peer);

    /// <summary>A message that we have, so that the peer need not send it.</summary>
    internal sealed record IDontWant(PeerId Peer, GossipId Id) : Notify(Peer);

    internal sealed record Send(PeerId Peer, GossipFrame Message) : GossipCommand;

    /// <summary>A peer broke the protocol.</summary>
    internal sealed record Report(PeerId Peer, GossipFault Fault) : GossipCommand;

    /// <summary>The named limit caused a rejection.</summary>
    internal sealed record Refused(string Limit) : GossipCommand;
}

/// <summary>Collects commands while an event is handled.</summary>
internal sealed class GossipCommands
{
    private List<GossipCommand> _commands = [];

    public void Add(GossipCommand command) => _commands.Add(command);

    /// <summary>Returns and clears the collected commands.</summary>
    public IReadOnlyList<GossipCommand> Take()
    {
        if (_commands.Count == 0)
            return [];
        List<GossipCommand> taken = _commands;
        _commands = [];
        return taken;
    }
}
