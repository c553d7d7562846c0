namespace OpSync.Sync.Peers;

/// <summary>What a peer did and what was decided about it, line by line, and how often each outcome occurred.</summary>
internal sealed class PeerLedger
{
    /// <summary>The same outcome within this time adds to the last line.</summary>
    private static readonly TimeSpan MergeWindow = TimeSpan.FromMinutes(1);

    private readonly Dictionary<FetchOutcome, long> _outcomes = [];
    private readonly List<LedgerEntry> _entries = [];

    /// <summary>How often each outcome was reported or proven. A copy.</summary>
    public IReadOnlyDictionary<FetchOutcome, long> Outcomes => new Dictionary<FetchOutcome, long>(_outcomes);

    /// <summary>The lines, oldest first. A copy.</summary>
    public IReadOnlyList<LedgerEntry> Entries => [.. _entries];

    /// <summary>Notes an outcome.</summary>
    /// <param name="amount">What it added to the score.</param>
    public void Record(FetchOutcome outcome, double amount, DateTimeOffset wall)
    {
        _outcomes[outcome] = _outcomes.GetValueOrDefault(outcome) + 1;
        LedgerEntry? last = _entries.Count > 0 ? _entries[^1] : null;
        if (last is { Act: LedgerAction.None } && last.Outcome == outcome && wall - last.When < MergeWindow)
            _entries[^1] = last with { Amount = last.Amount + amount, Count = last.Count + 1 };
        else
            Add(new LedgerEntry(wall, outcome, amount));
    }

    /// <summary>Notes a decision.</summary>
    public void Record(LedgerAction act, DateTimeOffset wall) => Add(new LedgerEntry(wall, 0, 0, 1, act));

    /// <summary>Takes over what was persisted.</summary>
    public void Restore(PeerState state)
    {
        foreach ((FetchOutcome outcome, long count) in state.Outcomes) _outcomes[outcome] = count;
        _entries.AddRange(state.Ledger.TakeLast(PeerPolicy.LedgerMax));
    }

    /// <summary>A full ledger loses its oldest harmless line first.</summary>
    private void Add(LedgerEntry line)
    {
        if (_entries.Count == PeerPolicy.LedgerMax)
        {
            int harmless = _entries.FindIndex(entry => entry.Act == LedgerAction.None && !SyncPeerScorer.IsRejected(entry.Outcome));
            _entries.RemoveAt(Math.Max(0, harmless));
        }

        _entries.Add(line);
    }
}
