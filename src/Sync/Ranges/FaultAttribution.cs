using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>Who is wrong, and what follows from it for what else they sent.</summary>
/// <remarks>
/// Whoever sends another hash than a trusted one is of no use to this range, and rests here. It is also accused, and its grain
/// asks for proof: only a final block is one (<see cref="Anchor.IsProof"/>). Two questions come first, since the fault may be
/// ours: whether the anchor is wrong (<see cref="AnchorMismatchResolver"/>), and whether the configured rules of the chain are
/// (<see cref="ChainRulesMismatchDetector"/>).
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
        (_range, _blocks, _window, _peers) = (range, blocks, range.Requests.Window, range.Requests.Peers);
        Anchor = new AnchorMismatchResolver(range, this);
        Rules = new ChainRulesMismatchDetector(range.Network);
    }

    /// <summary>Whether the anchor is wrong.</summary>
    public AnchorMismatchResolver Anchor { get; }

    /// <summary>Whether the configured rules of the chain are wrong.</summary>
    public ChainRulesMismatchDetector Rules { get; }

    /// <summary>The wrong hash that a peer sent last for the cursor's height; null if none did.</summary>
    public Hash32? Mismatch => _mismatch is { } known && known.Depth == _range.Cursor ? known.Hash : null;

    /// <summary>A peer sent another hash for the cursor's height than its block must have.</summary>
    public void RecordMismatch(Hash32 hash) => _mismatch = (_range.Cursor, hash);

    /// <summary>True while a peer is not believed, since it lied.</summary>
    public bool IsPenalized(PeerKey peer) => _peers.TryFind(peer, out int number) && IsPenalized(number);

    /// <summary>A candidate proved wrong: all who sent it are condemned.</summary>
    public void PenalizeSenders(long depth, in Candidate candidate, Hash32 trusted)
    {
        BlockId id = new(_range.HeightAt(depth), candidate.Hash);
        if (depth == _range.Cursor) RecordMismatch(candidate.Hash);
        Penalize(candidate.Sender, id, trusted);
        for (int i = 0; i < candidate.OtherSenders?.Count; i++) Penalize(candidate.OtherSenders[i], id, trusted);
    }

    /// <summary>A peer sent a block that does not hang on this range's anchor: it is accused, and this range does not ask it for
    /// a while.</summary>
    /// <remarks>If only a caller vouches for the anchor, the caller may be wrong, so nobody is accused. But the peer's other
    /// blocks are then of no use to the caller and would fill the window, so it is not asked either.</remarks>
    public void Penalize(PeerKey peer, BlockId sent, Hash32 trusted)
    {
        Anchor anchor = _range.Target.Anchor;
        MisbehaviorReport report = new(peer, FetchOutcome.HashMismatch, sent, trusted);
        if (anchor.IsChainRank && _reported.TryAdd(report)) _range.Out.Penalize.Add(report);
        if (!_peers.TryFind(peer, out int number) || IsPenalized(number)) return;
        TimeSpan until = After(_range.Now, anchor.IsProof ? RangeSyncOptions.MisbehaviorCooldown : RangeSyncOptions.MismatchCooldown);
        _peers[number].PenalizedUntil = until;
        _peers.StartCooldown(number, until, RefusalReason.Resting);
        _faultyPeers.Add(number);
    }

    /// <summary>Throws away what else new liars sent, and asks others for what they were asked for. So all their holes are filled
    /// at once, and not one by one when the cursor comes there.</summary>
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

    /// <summary>A peer sent a block that the configured rules of the chain do not admit: either the peer is wrong or the rules
    /// are.</summary>
    /// <remarks>At the cursor the trusted hash tells. Elsewhere the sender is put aside, so that a liar costs no more than one
    /// such block. It is asked again for the cursor's height if nobody else is left.</remarks>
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

        // Another block at the anchor's height speaks against the anchor as well: that question decides.
        Anchor.OnMismatch(mismatch.Hash, sender, isDeferred: true);
        RecordMismatch(mismatch.Hash);
    }

    /// <summary>Lets peers that were put aside be asked again, if there is nobody else. Those that already sent their block for
    /// the cursor's height would tell nothing new.</summary>
    public void ResumeSuspended()
    {
        if (Rules.Any) _peers.ResumeSuspended(_range.Now, HasSentCursorBlock);
    }

    /// <summary>What is wrong with the rules, in words for a person; null as long as somebody may still say otherwise.</summary>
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
