namespace OpSync.Sync.Peers;

/// <summary>What a response counted as. The names are those of op-node's peer scores.</summary>
internal enum ScoreCounter
{
    /// <summary>A well-formed block of the height asked for.</summary>
    ValidResponses,

    /// <summary>No block, and no proof of a lie.</summary>
    ResponseErrors,

    /// <summary>A payload that is proven to be wrong.</summary>
    RejectedPayloads,
}

/// <summary>How often a peer's responses were valid, errors or rejected payloads. The counts halve with time.</summary>
/// <remarks>Rejected payloads are also counted by the rules of the chain that they were judged by: if those rules prove wrong,
/// the count is taken back.</remarks>
internal sealed class DecayingScoreCounters
{
    /// <summary>Chains whose rules are remembered. The one noted longest ago is forgotten first.</summary>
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

    /// <summary>By which rules payloads were judged, chain by chain.</summary>
    public IReadOnlyList<ChainRulesPenalties> Rules => _rules;

    /// <summary>Counts one more.</summary>
    /// <param name="max">The count does not pass this.</param>
    /// <returns>What was added: less than 1 if the count is full.</returns>
    public double Add(ScoreCounter counter, double max)
    {
        double added = Math.Min(1, max - this[counter]);   // and not the difference of sums, which is only nearly 1
        this[counter] += added;
        return added;
    }

    /// <summary>Notes that some rejected payloads were judged by the present rules of a chain.</summary>
    public void Attribute(ulong chainId, double rejected)
    {
        int index = Find(chainId);
        if (index >= 0) _rules[index] = _rules[index] with { Lies = _rules[index].Lies + rejected };
    }

    /// <summary>Notes the rules of a chain. If they differ from those before, what was rejected by those does not count any
    /// more.</summary>
    /// <returns>Rejected payloads that now count otherwise; null if these rules were noted before.</returns>
    public double? SetRules(ulong chainId, string rules, out bool isFirst)
    {
        int index = Find(chainId);
        isFirst = index < 0;
        if (isFirst)
        {
            // What was rejected before any rules were noted counts as judged by the first ones noted.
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

    /// <summary>Forgets all rejected payloads.</summary>
    public void ClearRejected()
    {
        this[ScoreCounter.RejectedPayloads] = 0;
        for (int i = 0; i < _rules.Count; i++) _rules[i] = _rules[i] with { Lies = 0 };
    }

    /// <summary>Lets time pass.</summary>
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

    /// <summary>Takes over what was persisted.</summary>
    public void Restore(IReadOnlyList<ChainRulesPenalties>? rules) => _rules.AddRange((rules ?? []).TakeLast(RulesMax));

    private static double ToZero(double count) => count < DecayToZero ? 0 : count;

    private int Find(ulong chainId) => _rules.FindIndex(r => r.ChainId == chainId);
}
