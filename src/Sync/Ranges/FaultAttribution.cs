using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>Attributes faults, and handles the other blocks that a faulty peer sent.</summary>
/// <remarks>
/// A peer that sends a block that conflicts with a trusted hash is useless to this range and gets a local cooldown. It is also
/// reported to its grain, which requires proof, and only a finalized block is proof (<see cref="Anchor.IsProof"/>). The fault may
/// be local, so two checks come first: whether the anchor is wrong (<see cref="AnchorMismatchResolver"/>), and whether the
/// configured chain rules are (<see cref="ChainRulesMismatchDetector"/>).
/// </remarks>
internal sealed class FaultAttribution
{
    private readonly RangeSyncContext _range;
    private readonly BlockWindow _blocks;
    private readonly RequestWindow _window;
    private readonly PeerTable _peers;
    private readonly PenaltyDeduplicator _reported = new();
    private readonly List<int> _faultyPeers = [];
    private (long Depth, Hash32 Hash)? _mismatch;

    public FaultAttribution(RangeSyncContext range, BlockWindow blocks)
    {
        _range = range;
        _blocks = blocks;
        _window = range.Requests.Window;
        _peers = range.Requests.Peers;
        Anchor = new AnchorMismatchResolver(range, this);
        Rules = new ChainRulesMismatchDetector(range.Network);
    }

    /// <summary>Decides whether the anchor is wrong.</summary>
    public AnchorMismatchResolver Anchor { get; }

    /// <summary>Decides whether the configured chain rules are wrong.</summary>
    public ChainRulesMismatchDetector Rules { get; }

    /// <summary>The wrong hash that a peer sent last for the cursor's height; null if none did.</summary>
    public Hash32? Mismatch => _mismatch is { } known && known.Depth == _range.Cursor ? known.Hash : null;

    /// <summary>Records an unexpected hash that a peer sent for the cursor's height.</summary>
    public void RecordMismatch(Hash32 hash) => _mismatch = (_range.Cursor, hash);

    /// <summary>Returns true while a peer is distrusted because it sent a conflicting block.</summary>
    public bool IsPenalized(PeerKey peer) => _peers.TryFind(peer, out int number) && IsPenalized(number);

    /// <summary>Penalizes all senders of a candidate that turned out to be wrong.</summary>
    public void PenalizeSenders(long depth, in Candidate candidate, Hash32 trusted)
    {
        BlockId id = new(_range.HeightAt(depth), candidate.Hash);
        if (depth == _range.Cursor) RecordMismatch(candidate.Hash);
        Penalize(candidate.Sender, id, trusted);
        for (int i = 0; i < candidate.OtherSenders?.Count; i++) Penalize(candidate.OtherSenders[i], id, trusted);
    }

    /// <summary>
    /// Reports a peer that sent a block that does not link to this range's anchor, and puts it in cooldown for this range.
    /// </summary>
    /// <remarks>
    /// An anchor of caller rank may itself be wrong, so in that case the peer is not reported. It still gets the cooldown,
    /// because its other blocks are useless to the caller and would fill the window.
    /// </remarks>
    public void Penalize(PeerKey peer, BlockId sent, Hash32 trusted)
    {
        Anchor anchor = _range.Target.Anchor;
        MisbehaviorReport report = new(peer, FetchOutcome.HashMismatch, sent, trusted);
        if (anchor.IsChainRank && _reported.TryAdd(report)) _range.Out.Penalize.Add(report);
        if (!_peers.TryFind(peer, out int number) || IsPenalized(number)) return;

        // An endpoint stays a last resort, and another node behind its URL may serve the right block.
        bool isLong = anchor.IsProof && !peer.IsRpc;
        TimeSpan until = After(_range.Now, isLong ? RangeSyncOptions.MisbehaviorCooldown : RangeSyncOptions.MismatchCooldown);
        _peers[number].PenalizedUntil = until;
        _peers.StartCooldown(number, until, RefusalReason.Resting);
        _faultyPeers.Add(number);
    }

    /// <summary>
    /// Discards the other blocks from newly penalized peers and reassigns their requests. All resulting gaps are then refetched
    /// together, instead of one by one as the cursor reaches them.
    /// </summary>
    public void IsolateFaultyPeers()
    {
        foreach (int faultyPeer in _faultyPeers)
        {
            _range.Requests.CancelAllOf(faultyPeer);
            PeerKey key = _peers[faultyPeer].Key;
            for (long depth = Math.Max(_range.Cursor, _window.Base); depth < _window.Next; depth++)
            {
                if (_blocks[depth].State == SlotState.Held) _blocks.DropSentOnlyBy(key, depth);
            }
        }

        _faultyPeers.Clear();
    }

    /// <summary>Handles a block that violates the configured chain rules. Either the peer or the rules are wrong.</summary>
    /// <remarks>
    /// At the cursor, the trusted hash decides. At other heights the sender is suspended, so that a malicious peer costs at most
    /// one such block. It is retried for the cursor's height if no other peer is left.
    /// </remarks>
    public void OnRulesMismatch(InFlightRequest request, in ChainRulesMismatch mismatch)
    {
        PeerKey sender = _peers[request.PeerIndex].Key;
        bool isAtCursor = request.Offset == _range.Cursor;
        bool hasTrustedHash = isAtCursor && mismatch.Hash == _range.CursorHash;
        Rules.Add(sender, in mismatch, hasTrustedHash);
        if (isAtCursor && _window.Contains(request.Offset)) _window.MarkTried(request.Offset, request.PeerIndex);
        if (request.Offset > 0 || _range.Cursor > 0 || hasTrustedHash || mismatch.Hash == default)
        {
            _peers.Suspend(request.PeerIndex, After(_range.Now, RangeSyncOptions.MismatchCooldown));
            return;
        }

        // A different block at the anchor's height is also a vote against the anchor, and that check takes precedence.
        Anchor.OnMismatch(mismatch.Hash, sender, isDeferred: true);
        RecordMismatch(mismatch.Hash);
    }

    /// <summary>
    /// Resumes suspended peers if no other peer is available, except those that already sent their block for the cursor's height.
    /// </summary>
    public void ResumeSuspended()
    {
        if (Rules.Any) _peers.ResumeSuspended(_range.Now, HasSentCursorBlock);
    }

    /// <summary>
    /// Returns a human-readable description of the chain rules mismatch; null while another peer may still disprove it.
    /// </summary>
    public string? ExplainRules()
    {
        if (!Rules.Any || (Anchor.IsOpen && !Rules.IsProven)) return null;
        List<(PeerKey, PeerOrigin)> present = [];
        foreach (ref readonly PeerEntry peer in _peers.Known)
        {
            if (peer.IsPresent && !peer.IsUnsupported) present.Add((peer.Key, peer.Origin));
        }

        return Rules.Explain(present);
    }

    private bool IsPenalized(int peer) => _peers[peer].PenalizedUntil > _range.Now;

    private bool HasSentCursorBlock(PeerKey peer) =>
        _range.Cursor < _range.End && Rules.Find(peer)?.Number == _range.HeightAt(_range.Cursor);
}
