using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>A peer slot.</summary>
internal sealed class PeerSlot(Hash32 node, bool isInbound, UInt128 host = default)
{
    public Hash32 Node => node;

    public bool IsInbound => isInbound;

    /// <summary>The remote host of an inbound peer.</summary>
    public UInt128 Host => host;

    /// <summary>Null until it is known that the other side is of our chain.</summary>
    public EthPeer? Peer { get; set; }

    /// <summary>True if the peer was evicted and is being disconnected.</summary>
    public bool IsLeaving { get; set; }

    public Task Running { get; set; } = Task.CompletedTask;
}

/// <summary>A node's peer slots, allocated by <see cref="PeerSlotPolicy"/>. Thread-safe.</summary>
internal sealed class PeerSlotTable(EthNodeOptions options, Hash32 self, IEthBlocks blocks)
{
    private readonly Lock _gate = new();
    private readonly HashSet<PeerSlot> _slots = [];
    private bool _isClosed;

    public IReadOnlyList<EthPeer> Peers
    {
        get
        {
            lock (_gate) return [.. _slots.Where(static p => !p.IsLeaving).Select(static p => p.Peer).OfType<EthPeer>()];
        }
    }

    /// <summary>
    /// Reserves a slot as soon as the candidate's key is known. No peer is evicted until the candidate has shown that it is on
    /// our chain.
    /// </summary>
    /// <returns>The reason for rejection, or null.</returns>
    public EndCause? Reserve(PeerSlot slot)
    {
        lock (_gate)
        {
            EndCause? refusal = slot.Node == self ? EndCause.Duplicate : Decide(slot).Refusal;
            if (refusal is null) _slots.Add(slot);
            return refusal;
        }
    }

    /// <summary>
    /// Confirms a candidate's slot once its status is known. The candidate may have been handed over by another chain's node.
    /// </summary>
    /// <param name="run">Runs the peer. Must yield before doing any work.</param>
    /// <returns>The reason for rejection, or null.</returns>
    public EndCause? Confirm(PeerSlot slot, EthPeer peer, Func<PeerSlot, EthPeer, Task> run)
    {
        lock (_gate)
        {
            slot.Peer = peer;
            SlotDecision decision = _isClosed ? new SlotDecision(EndCause.Closed) : Decide(slot);
            if (decision.Refusal is not null)
            {
                _slots.Remove(slot);
                return decision.Refusal;
            }

            if (decision.Evicted is { } node)
            {
                PeerSlot evicted = _slots.Single(other => other.Node == node && !other.IsLeaving);
                evicted.IsLeaving = true;
                evicted.Peer!.Close(EndCause.NoPlace, DisconnectReason.TooManyPeers);
            }

            _slots.Add(slot);
            slot.Running = run(slot, peer);
            return null;
        }
    }

    public void Release(PeerSlot slot)
    {
        lock (_gate) _slots.Remove(slot);
    }

    /// <summary>Disconnects all peers and stops admitting new ones.</summary>
    public async Task CloseAsync()
    {
        Task[] running;
        lock (_gate)
        {
            _isClosed = true;
            foreach (PeerSlot slot in _slots) slot.Peer?.Close(EndCause.Closed, DisconnectReason.ClientQuitting);
            running = [.. _slots.Select(static slot => slot.Running)];
        }

        await Task.WhenAll(running);
    }

    private SlotDecision Decide(PeerSlot candidate)
    {
        ulong last = blocks.Served.Last;
        IEnumerable<PeerSlot> others = _slots.Where(slot => slot != candidate && !slot.IsLeaving);
        return PeerSlotPolicy.Decide(Describe(candidate), [.. others.Select(Describe)], options);

        OccupiedSlot Describe(PeerSlot slot)
        {
            EthPeer? peer = slot.Peer;
            bool isBehind = peer is null || (last >= options.BehindBy && peer.Range.Latest <= last - options.BehindBy);
            return new OccupiedSlot(slot.Node, slot.IsInbound, isBehind, peer?.IdleFor ?? default, slot.Host);
        }
    }
}
