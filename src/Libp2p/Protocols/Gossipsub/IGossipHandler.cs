using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Application callbacks that identify and validate messages.</summary>
/// <remarks>All methods are called concurrently.</remarks>
public interface IGossipHandler
{
    /// <summary>Returns a message's ID. Called for every duplicate, so it must be cheap or cached. Must not throw.</summary>
    GossipId IdOf(string topic, ReadOnlySpan<byte> data);

    /// <summary>
    /// Validates a new message. An exception is treated as <see cref="GossipVerdict.Ignore"/>, so that a local failure does not
    /// penalize the peer.
    /// </summary>
    ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken);

    /// <summary>Reports a gossipsub protocol violation by a peer. Must be fast and must not throw.</summary>
    void Misbehaved(PeerId peer, GossipFault fault);
}

/// <summary>Result of message validation (gossipsub 1.1, "Extended Validators").</summary>
public enum GossipVerdict
{
    /// <summary>The message is valid and is forwarded to the mesh.</summary>
    Accept,

    /// <summary>The message is dropped without a penalty.</summary>
    Ignore,

    /// <summary>The message is dropped and its senders are penalized.</summary>
    Reject,
}

public enum GossipFault
{
    /// <summary>It sent bytes that are no RPC, or one beyond all limits. Its stream was reset.</summary>
    MalformedRpc,

    /// <summary>It sent a message with an author, a number or a signature, which this network forbids.</summary>
    SignedMessage,
}

/// <summary>A received message.</summary>
/// <param name="Topic">A topic that we subscribed to.</param>
/// <param name="Data">Valid until validation ends; the handler must copy what it retains.</param>
/// <param name="Id">The result of <see cref="IGossipHandler.IdOf"/>.</param>
/// <param name="From">The first peer that sent it.</param>
/// <param name="ReceivedAt">The <see cref="TimeProvider"/> timestamp at which its last byte arrived.</param>
public sealed record GossipMessage(string Topic, ReadOnlyMemory<byte> Data, GossipId Id, PeerId From, long ReceivedAt);
