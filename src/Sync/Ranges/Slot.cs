using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>What is known of the block of one height.</summary>
internal enum SlotState : byte
{
    /// <summary>No block of this height is known.</summary>
    Open = 0,

    /// <summary>One or more candidates lie in quarantine. It is not decided yet which of them is right.</summary>
    Held,

    /// <summary>The right block is known and was promoted. The store has not acknowledged it.</summary>
    Linked,

    /// <summary>The right hash is known, but the quarantine lost the block: it is to be fetched again.</summary>
    Lost,

    /// <summary>Durable. It only waits for its neighbours above, so that the window can slide.</summary>
    Durable,
}

/// <summary>A block in quarantine and who sent it.</summary>
internal struct Candidate
{
    /// <summary>Senders remembered per candidate. If the block proves wrong, any more than these are not charged.</summary>
    public const int SendersMax = 8;

    public Hash32 Hash;
    public Hash32 Parent;
    public int Size;
    public PeerKey Sender;
    public List<PeerKey>? OtherSenders;

    public static Candidate Of(in BlockRecord block, PeerKey sender) =>
        new() { Hash = block.Hash, Parent = block.ParentHash, Size = block.Size, Sender = sender };

    /// <summary>True if nobody else sent it.</summary>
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

    /// <summary>Not to be asked for: another range fetches it, or the store is known to hold it.</summary>
    public bool IsExcluded;

    /// <summary>The right block came once more after it was promoted, so the quarantine may hold a copy that nobody will
    /// promote.</summary>
    public bool HasCopy;

    /// <summary>The right block is durable, and the message that tells of it is still to come.</summary>
    public bool IsStored;

    /// <summary>While linked: when to promote again.</summary>
    public TimeSpan PromoteAt;

    /// <summary>While linked: until then, the store writer of some silo has the block, even if the quarantine of another silo
    /// does not know of it.</summary>
    public TimeSpan QueuedUntil;

    /// <summary>The candidate; once linked, the right block.</summary>
    public Candidate First;

    /// <summary>Further candidates while held. They are rare, so they are not stored in line.</summary>
    public List<Candidate>? Others;

    /// <summary>True if the height has no block and may get one from a peer.</summary>
    public readonly bool IsNeeded => State == SlotState.Lost || (State == SlotState.Open && !IsExcluded);
}
