using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>What is known of the block of one height.</summary>
internal enum SlotState : byte
{
    /// <summary>No block has been received for this height.</summary>
    Open = 0,

    /// <summary>One or more unverified candidates are in quarantine.</summary>
    Held,

    /// <summary>The block was verified and promoted, but the store has not acknowledged it.</summary>
    Linked,

    /// <summary>The hash is verified, but the quarantine lost the block, so it must be fetched again.</summary>
    Lost,

    /// <summary>The block is durable. The slot is freed once the heights above it are durable and the window slides.</summary>
    Durable,
}

/// <summary>A block in quarantine and its senders.</summary>
internal struct Candidate
{
    /// <summary>
    /// Maximum number of senders recorded per candidate. If the block turns out to be wrong, further senders are not penalized.
    /// </summary>
    public const int SendersMax = 8;

    public Hash32 Hash;
    public Hash32 Parent;
    public int Size;
    public PeerKey Sender;
    public List<PeerKey>? OtherSenders;

    public static Candidate Of(in BlockRecord block, PeerKey sender) =>
        new() { Hash = block.Hash, Parent = block.ParentHash, Size = block.Size, Sender = sender };

    /// <summary>Returns true if the peer is the only sender.</summary>
    public readonly bool IsSentOnlyBy(PeerKey peer) => Sender == peer && OtherSenders is not { Count: > 0 };

    public void AddSender(PeerKey peer)
    {
        if (Sender == peer) return;
        OtherSenders ??= [];
        if (OtherSenders.Count < SendersMax - 1 && !OtherSenders.Contains(peer)) OtherSenders.Add(peer);
    }
}

/// <summary>The block of one height.</summary>
internal struct Slot
{
    /// <summary>Blocks with different hashes kept for one height before it is decided.</summary>
    public const int CandidatesMax = 4;

    public SlotState State;

    /// <summary>True if the height must not be requested, because another range fetches it or the store already has it.</summary>
    public bool IsExcluded;

    /// <summary>
    /// True if the block arrived again after its promotion, so the quarantine may hold a duplicate that will never be promoted.
    /// </summary>
    public bool HasCopy;

    /// <summary>True if the block was acknowledged as durable before its fetch reply arrived.</summary>
    public bool IsStored;

    /// <summary>While linked: when to promote again.</summary>
    public TimeSpan PromoteAt;

    /// <summary>
    /// While linked: until this time, a store writer on some silo is assumed to have the block, even if another silo's quarantine
    /// reports it as missing.
    /// </summary>
    public TimeSpan QueuedUntil;

    /// <summary>While linked: the silo whose writer stores the block, if it is known.</summary>
    public SiloLoad? Silo;

    /// <summary>The first candidate; once linked, the verified block.</summary>
    public Candidate First;

    /// <summary>Further candidates while held. They are rare, so they are not stored in line.</summary>
    public List<Candidate>? Others;

    /// <summary>True if the height has no block and may get one from a peer.</summary>
    public readonly bool IsNeeded => State == SlotState.Lost || (State == SlotState.Open && !IsExcluded);
}
