using OpSync.Codec.OpStack;

namespace OpSync.Sync.Ranges;

/// <summary>Which peers sent blocks that the configured rules of the chain do not admit, until it is known who is wrong: they or
/// the rules.</summary>
/// <remarks>
/// If the trusted hash of the height is known, it decides: a block with that hash is right, whatever the rules say and however
/// few sent it. If not, several peers that do not depend on each other speak against the rules, while one party alone may as well
/// be wrong itself. Nobody is charged here: the peers' own policies hold these charges back.
/// </remarks>
/// <param name="network">The known network whose built-in rules the chain has; null if they come from a rollup file.</param>
internal sealed class ChainRulesMismatchDetector(string? network)
{
    /// <summary>Peers remembered; of more, nothing is noted until some are forgotten.</summary>
    private const int PeersMax = 1_024;

    private readonly Dictionary<PeerKey, (ChainRulesMismatch Gap, ulong Lowest)> _last = [];   // what each sent last, and from which height on
    private ChainRulesMismatch? _proven;

    /// <summary>True while a block of the chain is known that the rules do not admit.</summary>
    public bool IsProven => _proven is not null;

    /// <summary>True if anybody sent such blocks.</summary>
    public bool Any => _last.Count > 0;

    /// <summary>Notes what a peer sent.</summary>
    /// <param name="hasTrustedHash">The block has the trusted hash of its height.</param>
    public void Add(PeerKey peer, in ChainRulesMismatch mismatch, bool hasTrustedHash)
    {
        bool isKnown = _last.TryGetValue(peer, out (ChainRulesMismatch Gap, ulong Lowest) before);
        ulong lowest = isKnown && before.Gap.Kind == mismatch.Kind ? Math.Min(before.Lowest, mismatch.Number) : mismatch.Number;
        if (isKnown || _last.Count < PeersMax) _last[peer] = (mismatch, lowest);
        if (hasTrustedHash) _proven = mismatch;
    }

    /// <summary>What a peer sent last, or null.</summary>
    public ChainRulesMismatch? Find(PeerKey peer) => _last.TryGetValue(peer, out (ChainRulesMismatch Gap, ulong Lowest) known) ? known.Gap : null;

    /// <summary>Blocks down to this height were accepted: who sent others was wrong, and the rules are right there.</summary>
    public void ClearFrom(ulong height)
    {
        if (_last.Count == 0) return;
        foreach ((PeerKey peer, (ChainRulesMismatch mismatch, _)) in _last.ToArray())
        {
            if (mismatch.Number >= height) _last.Remove(peer);
        }

        if (_proven?.Number >= height) _proven = null;
    }

    /// <summary>Says what is wrong, and which setting is the likely reason; null as long as somebody may still say
    /// otherwise.</summary>
    /// <param name="present">Everybody who can be asked.</param>
    public string? Explain(IReadOnlyList<(PeerKey Peer, PeerOrigin Origin)> present)
    {
        if (_last.Count == 0) return null;
        ChainRulesMismatch mismatch = _proven ?? _last.Values.MaxBy(l => l.Gap.Number).Gap;
        List<(PeerKey Peer, PeerOrigin Origin)> senders = [.. present.Where(p => Find(p.Peer)?.Kind == mismatch.Kind)];
        if (!IsProven && (senders.Count == 0 || senders.Count < present.Count)) return null;

        ulong from = _last.Values.Where(l => l.Gap.Kind == mismatch.Kind).Select(l => l.Lowest).Append(mismatch.Number).Min();
        bool one = senders.Count == 1 && present.Count == 1;
        string who = one ? $"the only peer, {senders[0].Peer}, sends"
            : senders.Count == present.Count && senders.Count > 0 ? $"all {senders.Count} peers send"
            : $"{Math.Max(1, senders.Count)} of {Math.Max(1, present.Count)} peers send";
        string text = $"From block {from} on, {who} {Describe(in mismatch)}. {Advise(in mismatch)}";
        if (IsProven) return one ? $"{text} The peer is no liar: its block has the hash that is expected." : text;
        if (senders.Exists(s => s.Origin.IsOperatorConfigured) || PeerOrigin.CountParties(senders) > 1) return text;
        return one ? $"{text} Or else the peer lies: ask another one." : $"{text} Or else they lie: all are of one subnet, and may be one party. Ask another one.";
    }

    private string Describe(in ChainRulesMismatch mismatch) => mismatch.Kind switch
    {
        ChainRulesMismatchKind.NewerFork => $"payloads of a newer fork than {Rules("knows", "know")}",
        ChainRulesMismatchKind.OlderFork => $"payloads of an older fork than {Rules("has", "have")} there",
        ChainRulesMismatchKind.OtherTime =>
            $"blocks with other timestamps than {Rules("gives", "give")} them "
                + $"({mismatch.Time} and not {mismatch.TimeExpected} for block {mismatch.Number})",
        _ => "payloads of a fork that this OpSync does not know",
    };

    /// <summary>The rules as the user knows them, who may never have given a file.</summary>
    private string Rules(string one, string many) =>
        network is null ? $"rollup.json {one}" : $"the built-in times of {network} {many}";

    private string Advise(in ChainRulesMismatch mismatch) => mismatch.Kind switch
    {
        ChainRulesMismatchKind.NewerFork or ChainRulesMismatchKind.OlderFork when network is not null =>
            $"It is about {mismatch.Fork}: give --rollup FILE of a node in step.",
        ChainRulesMismatchKind.OtherTime when network is not null => "Give --rollup FILE of a node in step.",
        ChainRulesMismatchKind.NewerFork => $"Is `{mismatch.ForkKey}` {(mismatch.IsForkSet ? "too late" : "missing")}?",
        ChainRulesMismatchKind.OlderFork => $"Is `{mismatch.ForkKey}` too early?",
        ChainRulesMismatchKind.OtherTime when mismatch.BlockTime > 0 => $"Is `block_time` wrong? {mismatch.BlockTime / 1_000.0:0.###} s would fit.",
        ChainRulesMismatchKind.OtherTime => "Is `block_time` or `genesis.l2_time` wrong, or is it the file of another chain?",
        _ => "Is there a newer version of OpSync?",
    };
}
