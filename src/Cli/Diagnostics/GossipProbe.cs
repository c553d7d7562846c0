using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>Subscribes to a chain's gossip at some peers, and waits for one valid block. Use an instance once.</summary>
internal sealed class GossipProbe(ChainSpec chain, Address signer, TimeProvider time) : IGossipHandler
{
    private const string NotAccepted = "A configured peer did not accept this check's temporary identity. "
        + "The peer may be full or unreachable, or have an allowlist.";

    private readonly Dictionary<string, PayloadVersion> _topics =
        BlockTopic.Versions.ToDictionary(v => BlockTopic.Name(chain.ChainId, v));

    private readonly Lock _lock = new();
    private readonly GossipedBlockReader _reader = new(chain);
    private readonly TaskCompletionSource<ulong> _received = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _rejection;

    /// <summary>The reason why the last invalid block was rejected, or null.</summary>
    public string? Rejection => _rejection;

    /// <returns>Whether the peers gossip valid blocks, or null if that is unknown; and a description of the result.</returns>
    public Task<(bool? HasBlock, string Text)> RunAsync(
        IEnumerable<Multiaddr> peers, TimeSpan timeout, CancellationToken cancellationToken) =>
        SubscribeAsync((swarm, gossip) => CheckConfiguredAsync(swarm, gossip, peers, timeout, cancellationToken));

    /// <summary>Waits for a block from discovered peers.</summary>
    public Task<(bool? HasBlock, string Text)> RunAsync(
        DiscoveryOptions discovery, TimeSpan timeout, CancellationToken cancellationToken) =>
        SubscribeAsync((swarm, _) => CheckDiscoveredAsync(swarm, discovery, timeout, cancellationToken));

    private async Task<(bool?, string)> SubscribeAsync(Func<Swarm, Gossipsub, Task<(bool?, string)>> check)
    {
        // A temporary identity, because a second connection with the service's identity could replace the service's own.
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        SwarmEventDispatcher events = new();
        await using Swarm swarm = new(new SwarmOptions(), identity, NullLogger.Instance, time, events);
        await using Gossipsub gossip = new(swarm, new GossipsubOptions(), this, TimeProvider.System, NullLogger.Instance);
        gossip.Start();
        events.Add(gossip);
        foreach (string topic in _topics.Keys) gossip.Subscribe(topic);
        return await check(swarm, gossip);
    }

    private async Task<(bool?, string)> CheckDiscoveredAsync(
        Swarm swarm, DiscoveryOptions options, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await using DiscoveryDialer dialer = new(swarm, chain.ChainId, options);
        (bool hasBlock, string text) = await WaitForBlockAsync(timeout, cancellationToken);
        return hasBlock ? (true, text) : (false, $"{text} {Rejection ?? dialer.Describe()}");
    }

    private async Task<(bool?, string)> CheckConfiguredAsync(
        Swarm swarm, Gossipsub gossip, IEnumerable<Multiaddr> peers, TimeSpan timeout, CancellationToken cancellationToken)
    {
        DialResult[] dials = await Task.WhenAll(peers.Select(p => swarm.DialAsync(p.PeerId, [p], cancellationToken).AsTask()));
        if (!dials.Any(static d => d.IsConnected)) return (null, NotAccepted);

        (bool hasBlock, string text) = await WaitForBlockAsync(timeout, cancellationToken);
        if (hasBlock) return (true, text);
        if (Rejection is { } rejection) return (false, $"{text} {rejection}");

        // A full peer may complete the handshake before it closes the connection.
        if (!dials.All(d => d.IsConnected && swarm.IsConnected(d.Connection.Peer))) return (null, $"{text} {NotAccepted}");

        // A subscriber may have a full mesh, or receive its blocks from the service, which need not be running.
        if (gossip.GetSubscribers(_topics.Keys).Count > 0)
            return (null, $"{text} The peers subscribe to the chain's block topic, but sent nothing.");
        return (false, $"{text} No connected peer subscribes to the chain's block topic.");
    }

    private async Task<(bool HasBlock, string Text)> WaitForBlockAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            ulong number = await _received.Task.WaitAsync(timeout, time, cancellationToken);
            return (true, $"Received block {number} by gossip and verified its signature.");
        }
        catch (TimeoutException)
        {
            return (false, $"No valid block arrived by gossip within {(int)timeout.TotalSeconds} s.");
        }
    }

    GossipId IGossipHandler.IdOf(string topic, ReadOnlySpan<byte> data)
    {
        Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
        lock (_lock) _reader.WriteId(topic, data, id);
        return new GossipId(id);
    }

    ValueTask<GossipVerdict> IGossipHandler.ValidateAsync(GossipMessage message, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            GossipRule rule = _reader.Read(
                message.Data.Span, _topics[message.Topic], new BlockSigners(signer), time.GetUtcNow().ToUnixTimeSeconds(),
                out L2BlockRef block, out Address actual);
            if (rule == GossipRule.None) _received.TrySetResult(block.Id.Number);
            else _rejection = Describe(rule, actual);
        }

        // The probe does not know which branches were rejected, so it relays nothing.
        return ValueTask.FromResult(GossipVerdict.Ignore);
    }

    void IGossipHandler.Misbehaved(PeerId peer, GossipFault fault)
    {
    }

    private string Describe(GossipRule rule, Address actual) => rule switch
    {
        GossipRule.WrongSigner => $"A block was signed by {actual}, but the expected signer is {signer}.",
        GossipRule.TooEarly or GossipRule.TooOld => "A block's timestamp was too far from this machine's clock.",
        _ => $"A block failed the validation rule {rule}.",
    };
}
