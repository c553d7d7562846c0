namespace OpSync.Sync.Peers;

/// <summary>What a response counted as. The names are those of op-node's peer scores.</summary>
internal enum ScoreCounter
{
    /// <summary>A well-formed block at the requested height.</summary>
    ValidResponses,

    /// <summary>No block, but no proof of misbehavior.</summary>
    ResponseErrors,

    /// <summary>A payload that is proven to be wrong.</summary>
    RejectedPayloads,
}

/// <summary>Counts a peer's valid responses, errors and rejected payloads, with exponential decay.</summary>
/// <remarks>
/// Rejected payloads are also counted per set of chain rules, so that they can be subtracted if those rules turn out to be wrong.
/// </remarks>
internal sealed class DecayingScoreCounters
{
    /// <summary>Maximum number of chains whose rules are tracked. The oldest entry is evicted first.</summary>
    private const int RulesMax = 64;

    /// <summary>A count below this is 0 (op-node p2p/app_params.go, decay to zero).</summary>
    private const double DecayToZero = 0.01;

    private readonly double[] _counts = new double[3];
    private readonly List<ChainRulesPenalties> _rules = [];

    /// <summary>The count of one kind.</summary>
    public double this[ScoreCounter counter]
    {
        get => _counts[(int)counter];
        set => _counts[(int)counter] = value;
    }

    /// <summary>For each chain, the rules under which payloads were validated.</summary>
    public IReadOnlyList<ChainRulesPenalties> Rules => _rules;

    /// <summary>Increments a counter.</summary>
    /// <param name="max">Upper bound for the counter.</param>
    /// <returns>The amount added, which is less than 1 at the upper bound.</returns>
    public double Add(ScoreCounter counter, double max)
    {
        double added = Math.Min(1, max - this[counter]);   // computed directly, because a difference of sums has rounding error
        this[counter] += added;
        return added;
    }

    /// <summary>Attributes rejected payloads to a chain's current rules.</summary>
    public void Attribute(ulong chainId, double rejected)
    {
        int index = Find(chainId);
        if (index >= 0) _rules[index] = _rules[index] with { Lies = _rules[index].Lies + rejected };
    }

    /// <summary>
    /// Records a chain's rules. If they changed, the payloads rejected under the previous rules no longer count.
    /// </summary>
    /// <returns>The count of rejected payloads that were attributed or cleared; null if the rules are unchanged.</returns>
    public double? SetRules(ulong chainId, string rules, out bool isFirst)
    {
        int index = Find(chainId);
        isFirst = index < 0;
        if (isFirst)
        {
            // Payloads rejected before any rules were recorded are attributed to the first rules.
            double unknown = _rules.Count == 0 ? this[ScoreCounter.RejectedPayloads] : 0;
            if (_rules.Count == RulesMax) _rules.RemoveAt(0);
            _rules.Add(new ChainRulesPenalties(chainId, rules, unknown));
            return unknown;
        }

        ChainRulesPenalties before = _rules[index];
        if (before.Rules == rules) return null;
        _rules[index] = new ChainRulesPenalties(chainId, rules, 0);
        if (before.Lies > 0) this[ScoreCounter.RejectedPayloads] = ToZero(this[ScoreCounter.RejectedPayloads] - before.Lies);
        return before.Lies;
    }

    /// <summary>Clears the count of rejected payloads.</summary>
    public void ClearRejected()
    {
        this[ScoreCounter.RejectedPayloads] = 0;
        for (int i = 0; i < _rules.Count; i++) _rules[i] = _rules[i] with { Lies = 0 };
    }

    /// <summary>Applies the decay for the elapsed time.</summary>
    public void Decay(TimeSpan passed)
    {
        double others = Math.Pow(0.5, passed / PeerPolicyOptions.OtherHalfLife);
        double rejected = Math.Pow(0.5, passed / PeerPolicyOptions.MisbehaviorHalfLife);
        this[ScoreCounter.ValidResponses] = ToZero(this[ScoreCounter.ValidResponses] * others);
        this[ScoreCounter.ResponseErrors] = ToZero(this[ScoreCounter.ResponseErrors] * others);
        this[ScoreCounter.RejectedPayloads] = ToZero(this[ScoreCounter.RejectedPayloads] * rejected);
        for (int i = 0; i < _rules.Count; i++)
        {
            if (_rules[i].Lies > 0) _rules[i] = _rules[i] with { Lies = _rules[i].Lies * rejected };
        }
    }

    /// <summary>Restores the persisted state.</summary>
    public void Restore(IReadOnlyList<ChainRulesPenalties>? rules) => _rules.AddRange((rules ?? []).TakeLast(RulesMax));

    private static double ToZero(double count) => count < DecayToZero ? 0 : count;

    private int Find(ulong chainId) => _rules.FindIndex(r => r.ChainId == chainId);
}
