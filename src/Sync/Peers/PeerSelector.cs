namespace OpSync.Sync.Peers;

/// <summary>A discovered peer.</summary>
/// <param name="Address">A multiaddr or an enode URL.</param>
public sealed record PeerCandidate(string Id, string Address);

/// <summary>The contribution of a connected peer to one chain.</summary>
/// <param name="OffersBlocks">True if it subscribes to the chain's gossip or serves its old blocks.</param>
/// <param name="SinceDelivery">Time since it last gossiped a valid block; null if it never did.</param>
/// <param name="IsInMesh">Whether it is in the gossip mesh; null if it does not subscribe.</param>
/// <param name="IsLocalSubscriber">True if it subscribes from a private address, so it may depend on this silo's gossip.</param>
/// <param name="IsInbound">True if it dialed this silo, so it may be fetching blocks from it.</param>
public readonly record struct PeerActivity(
    bool OffersBlocks, TimeSpan? SinceDelivery = null, bool? IsInMesh = null, bool IsLocalSubscriber = false,
    bool IsInbound = false);

/// <summary>An action that <see cref="PeerSelector"/> requests.</summary>
public enum PeerSelection
{
    /// <summary>Dial the peer once, and then call <see cref="PeerSelector.OnDialEnded"/>.</summary>
    Dial,

    /// <summary>Persist the peer, so that it is redialed after a disconnect or a restart.</summary>
    Remember,

    /// <summary>Disconnect and forget the peer, without a penalty.</summary>
    Drop,
}

/// <summary>Selects the discovered peers of one chain that a silo dials and keeps. Not thread-safe.</summary>
/// <remarks>
/// <code>
/// queued ──► dialing ──► on trial ── offers blocks ──► holds a slot
///               │           │                             │ stops offering, or is idle while gossip lacks peers
///               ▼           ▼                             ▼
///              nothing is stored                        dropped
/// </code>
/// </remarks>
/// <param name="slots">Target number of discovered peers; see <see cref="SlotsFor"/>.</param>
public sealed class PeerSelector(int slots = PeerSelector.SlotsMax)
{
    /// <summary>Maximum number of slots. op-node discovers until it has 20 peers in total.</summary>
    public const int SlotsMax = 16;

    /// <summary>The slots that the chains of a silo share: half of its default connection limit.</summary>
    public const int SharedSlots = 128;

    /// <summary>Maximum number of peers that are being dialed or are on trial.</summary>
    private const int TrialsMax = 8;

    /// <summary>Maximum number of local subscribers, and of other inbound peers, that need no slot and may be idle.</summary>
    private const int ExemptMax = 16;

    private const int QueuedMax = 64;

    /// <summary>Half of a gossip mesh. The other half may send nothing, because IDONTWANT suppresses duplicates.</summary>
    private const int DeliveringMin = 4;

    /// <summary>The size below which gossipsub tries to extend a mesh.</summary>
    private const int MeshMin = 6;

    /// <summary>A full peer completes the handshake, and closes the connection within this time.</summary>
    private static readonly TimeSpan TrialMin = TimeSpan.FromSeconds(2);

    /// <summary>Time for a peer to identify and subscribe.</summary>
    private static readonly TimeSpan OfferTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Time without a gossiped block after which a peer is idle: 10 blocks of OP Mainnet.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(20);

    private readonly Queue<PeerCandidate> _queued = new();
    private readonly Dictionary<string, PeerCandidate> _dialing = [];
    private readonly Dictionary<string, Member> _members = [];

    /// <summary>True while too few peers, discovered or not, gossip new blocks.</summary>
    public bool IsShortOfPeers { get; private set; }

    public bool WantsCandidates => _queued.Count < QueuedMax && (IsShortOfPeers || !IsFull);

    /// <summary>The connected peers that have passed their trial.</summary>
    public IEnumerable<PeerCandidate> Selected => _members.Values.Where(static m => m.HasPassed).Select(static m => m.Peer);

    private IEnumerable<Member> SlotHolders => _members.Values.Where(static m => !m.IsExempt);

    private bool IsFull => SlotHolders.Count() + _dialing.Count >= slots;

    private bool CanStartTrial =>
        _queued.Count > 0 && _dialing.Count + _members.Values.Count(static m => !m.HasPassed) < TrialsMax;

    /// <summary>Returns each chain's share of the slots, but never fewer than reliable gossip needs.</summary>
    public static int SlotsFor(int chains) => Math.Clamp(SharedSlots / Math.Max(1, chains), DeliveringMin, SlotsMax);

    public void Offer(PeerCandidate peer)
    {
        if (WantsCandidates && !IsKnown(peer) && !_queued.Contains(peer)) _queued.Enqueue(peer);
    }

    /// <summary>Starts a peer's trial. If the dial has failed, the next tick finds no connection and removes the peer.</summary>
    public void OnDialEnded(string id, TimeSpan now)
    {
        if (_dialing.Remove(id, out PeerCandidate? peer)) Adopt(peer, now);
    }

    /// <summary>Starts the trial of a connected peer that this class did not dial, such as a remembered one.</summary>
    public void Adopt(PeerCandidate peer, TimeSpan now)
    {
        if (!IsKnown(peer)) _members.Add(peer.Id, new Member(peer, now) { OfferedAt = now });
    }

    /// <param name="connected">All connected peers by ID, including configured and inbound ones.</param>
    /// <param name="expectsGossip">True if the silo subscribes to the chain's gossip.</param>
    public List<(PeerSelection Action, PeerCandidate Peer)> Tick(
        IReadOnlyDictionary<string, PeerActivity> connected, bool expectsGossip, TimeSpan now)
    {
        List<(PeerSelection, PeerCandidate)> commands = [];
        foreach ((string id, Member member) in _members)
        {
            if (!connected.TryGetValue(id, out PeerActivity activity)) _members.Remove(id);
            else if (Review(member, activity, now) is { } action) commands.Add((action, member.Peer));
        }

        int delivering = connected.Values.Count(static p => p.SinceDelivery < IdleAfter);
        int mesh = connected.Values.Count(static p => p.IsInMesh == true);
        IsShortOfPeers = expectsGossip && (delivering < DeliveringMin || mesh < Math.Min(MeshMin, slots));
        if (IsShortOfPeers && (FindSilentMeshPeer(connected, now) ?? FindReplaceable(now)) is { } idle)
        {
            _members.Remove(idle.Id);
            commands.Add((PeerSelection.Drop, idle));
        }

        while (!IsFull && CanStartTrial)
        {
            PeerCandidate next = _queued.Dequeue();
            if (IsKnown(next)) continue;
            _dialing.Add(next.Id, next);
            commands.Add((PeerSelection.Dial, next));
        }

        return commands;
    }

    private bool IsKnown(PeerCandidate peer) => _members.ContainsKey(peer.Id) || _dialing.ContainsKey(peer.Id);

    private PeerSelection? Review(Member member, PeerActivity activity, TimeSpan now)
    {
        member.DeliveredAt = now - activity.SinceDelivery;
        member.InMeshSince = activity.IsInMesh == true ? member.InMeshSince ?? now : null;
        member.IsLocal = activity.IsLocalSubscriber;
        member.IsExempt = (member.IsLocal || activity.IsInbound)
            && (member.IsExempt || _members.Values.Count(m => m.IsExempt && m.IsLocal == member.IsLocal) < ExemptMax);
        if (activity.OffersBlocks) member.OfferedAt = now;
        if (now - member.OfferedAt >= OfferTimeout)
        {
            _members.Remove(member.Peer.Id);
            return PeerSelection.Drop;
        }

        if (member.HasPassed || !activity.OffersBlocks || now - member.JoinedAt < TrialMin) return null;
        member.HasPassed = true;
        return PeerSelection.Remember;
    }

    /// <summary>
    /// Returns a mesh peer that has never sent a block although blocks arrive, if a subscriber outside the mesh can replace it.
    /// </summary>
    private PeerCandidate? FindSilentMeshPeer(IReadOnlyDictionary<string, PeerActivity> connected, TimeSpan now)
    {
        if (!connected.Values.Any(static p => p.IsInMesh == false)) return null;
        TimeSpan? lastBlockAt = now - connected.Values.Min(static p => p.SinceDelivery);
        return SlotHolders.FirstOrDefault(m => m.DeliveredAt is null && lastBlockAt - m.InMeshSince >= IdleAfter)?.Peer;
    }

    /// <summary>
    /// Returns the peer that has been idle longest, if a candidate needs its slot. Peers that never delivered go first, even if
    /// that means waiting for a new one to become idle. A halted chain therefore costs only one proven peer.
    /// </summary>
    private PeerCandidate? FindReplaceable(TimeSpan now)
    {
        if (!IsFull || !CanStartTrial) return null;
        Member? worst = SlotHolders.MinBy(static m => (m.DeliveredAt ?? TimeSpan.MinValue, m.JoinedAt));
        if (worst is null || (worst.DeliveredAt is not null && _dialing.Count > 0)) return null;
        return now - (worst.DeliveredAt ?? worst.JoinedAt) >= IdleAfter ? worst.Peer : null;
    }

    private sealed record Member(PeerCandidate Peer, TimeSpan JoinedAt)
    {
        public TimeSpan OfferedAt { get; set; }

        public TimeSpan? DeliveredAt { get; set; }

        public TimeSpan? InMeshSince { get; set; }

        public bool HasPassed { get; set; }

        public bool IsLocal { get; set; }

        public bool IsExempt { get; set; }
    }
}
