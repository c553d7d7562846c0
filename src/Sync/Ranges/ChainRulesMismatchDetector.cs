using OpSync.Codec.OpStack;

namespace OpSync.Sync.Ranges;

/// <summary>
/// Tracks the peers that sent blocks that violate the configured chain rules, until it is known whether the peers or the rules
/// are wrong.
/// </summary>
/// <remarks>
/// If the height's trusted hash is known, it decides: a block with that hash is correct, regardless of the rules and of how few
/// peers sent it. Otherwise, several independent peers indicate that the rules are wrong, while a single party may itself be
/// wrong. No peer is penalized here: the peers' own policies defer these penalties.
/// </remarks>
/// <param name="network">The known network whose built-in rules the chain uses; null if they come from a rollup file.</param>
internal sealed class ChainRulesMismatchDetector(string? network)
{
    /// <summary>Maximum number of peers tracked. Further peers are ignored until entries are removed.</summary>
    private const int PeersMax = 1_024;

    // Each peer's last mismatch and its lowest height.
    private readonly Dictionary<PeerKey, (ChainRulesMismatch Gap, ulong Lowest)> _last = [];
    private ChainRulesMismatch? _proven;

    /// <summary>True while a trusted block is known to violate the configured rules.</summary>
    public bool IsProven => _proven is not null;

    /// <summary>True if any peer sent a block that violates the rules.</summary>
    public bool Any => _last.Count > 0;

    /// <summary>Records a mismatch from a peer.</summary>
    /// <param name="hasTrustedHash">True if the block has the trusted hash of its height.</param>
    public void Add(PeerKey peer, in ChainRulesMismatch mismatch, bool hasTrustedHash)
    {
        bool isKnown = _last.TryGetValue(peer, out (ChainRulesMismatch Gap, ulong Lowest) before);
        ulong lowest = isKnown && before.Gap.Kind == mismatch.Kind ? Math.Min(before.Lowest, mismatch.Number) : mismatch.Number;
        if (isKnown || _last.Count < PeersMax) _last[peer] = (mismatch, lowest);
        if (hasTrustedHash) _proven = mismatch;
    }

    /// <summary>Returns a peer's last mismatch, or null.</summary>
    public ChainRulesMismatch? Find(PeerKey peer) =>
        _last.TryGetValue(peer, out (ChainRulesMismatch Gap, ulong Lowest) known) ? known.Gap : null;

    /// <summary>
    /// Clears the mismatches at or above a height. Blocks were accepted there, so the rules are correct and those peers were
    /// wrong.
    /// </summary>
    public void ClearFrom(ulong height)
    {
        if (_last.Count == 0) return;
        foreach ((PeerKey peer, (ChainRulesMismatch mismatch, _)) in _last.ToArray())
        {
            if (mismatch.Number >= height) _last.Remove(peer);
        }

        if (_proven?.Number >= height) _proven = null;
    }

    /// <summary>
    /// Describes the mismatch and the setting that probably causes it. Returns null while another peer may still disprove it.
    /// </summary>
    /// <param name="present">All usable peers.</param>
    public string? Explain(IReadOnlyList<(PeerKey Peer, PeerOrigin Origin)> present)
    {
        if (_last.Count == 0) return null;
        ChainRulesMismatch mismatch = _proven ?? _last.Values.MaxBy(l => l.Gap.Number).Gap;
        List<(PeerKey Peer, PeerOrigin Origin)> senders = [.. present.Where(p => Find(p.Peer)?.Kind == mismatch.Kind)];
        if (!IsProven && (senders.Count == 0 || senders.Count < present.Count)) return null;

        ulong from = _last.Values.Where(l => l.Gap.Kind == mismatch.Kind).Select(l => l.Lowest).Append(mismatch.Number).Min();
        bool one = senders.Count == 1 && present.Count == 1;
        string who = senders.Count switch
        {
            1 when one => $"the only peer, {senders[0].Peer}, sends",
            > 0 when senders.Count == present.Count => $"all {senders.Count} peers send",
            _ => $"{Math.Max(1, senders.Count)} of {Math.Max(1, present.Count)} peers send",
        };
        string text = $"From block {from} on, {who} {Describe(in mismatch)}. {Advise(in mismatch)}";
        if (IsProven) return one ? $"{text} The peer is not at fault: its block has the expected hash." : text;
        if (senders.Exists(s => s.Origin.IsOperatorConfigured) || PeerOrigin.CountParties(senders) > 1) return text;
        return one
            ? $"{text} Otherwise the peer is faulty: try another one."
            : $"{text} Otherwise the peers are faulty: they share a subnet and may have one operator. Try another peer.";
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

    /// <summary>
    /// Describes the origin of the rules in terms that the user recognizes: they may never have supplied a file.
    /// </summary>
    private string Rules(string one, string many) =>
        network is null ? $"rollup.json {one}" : $"the built-in times of {network} {many}";

    private string Advise(in ChainRulesMismatch mismatch) => mismatch.Kind switch
    {
        ChainRulesMismatchKind.NewerFork or ChainRulesMismatchKind.OlderFork when network is not null =>
            $"The fork is {mismatch.Fork}: pass --rollup FILE from a synced node.",
        ChainRulesMismatchKind.OtherTime when network is not null => "Pass --rollup FILE from a synced node.",
        ChainRulesMismatchKind.NewerFork => $"Is `{mismatch.ForkKey}` {(mismatch.IsForkSet ? "too late" : "missing")}?",
        ChainRulesMismatchKind.OlderFork => $"Is `{mismatch.ForkKey}` too early?",
        ChainRulesMismatchKind.OtherTime when mismatch.BlockTime > 0 =>
            $"Is `block_time` wrong? {mismatch.BlockTime / 1_000.0:0.###} s would fit.",
        ChainRulesMismatchKind.OtherTime => "Is `block_time` or `genesis.l2_time` wrong, or is it the file of another chain?",
        _ => "Is there a newer version of OpSync?",
    };
}
