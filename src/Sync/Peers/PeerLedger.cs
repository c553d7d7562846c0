namespace OpSync.Sync.Peers;

/// <summary>Logs a peer's request outcomes and the decisions about it, and counts each outcome.</summary>
internal sealed class PeerLedger
{
    /// <summary>A repeat of the same outcome within this time is merged into the last entry.</summary>
    private static readonly TimeSpan MergeWindow = TimeSpan.FromMinutes(1);

    private readonly Dictionary<FetchOutcome, long> _outcomes = [];
    private readonly List<LedgerEntry> _entries = [];

    /// <summary>How often each outcome was reported or proven. A copy.</summary>
    public IReadOnlyDictionary<FetchOutcome, long> Outcomes => new Dictionary<FetchOutcome, long>(_outcomes);

    /// <summary>A copy of the entries, oldest first.</summary>
    public IReadOnlyList<LedgerEntry> Entries => [.. _entries];

    /// <summary>Records an outcome.</summary>
    /// <param name="amount">Its contribution to the score.</param>
    public void Record(FetchOutcome outcome, double amount, DateTimeOffset wall)
    {
        _outcomes[outcome] = _outcomes.GetValueOrDefault(outcome) + 1;
        LedgerEntry? last = _entries.Count > 0 ? _entries[^1] : null;
        if (last is { Act: LedgerAction.None } && last.Outcome == outcome && wall - last.When < MergeWindow)
            _entries[^1] = last with { Amount = last.Amount + amount, Count = last.Count + 1 };
        else
            Add(new LedgerEntry(wall, outcome, amount));
    }

    /// <summary>Records a decision.</summary>
    public void Record(LedgerAction act, DateTimeOffset wall) => Add(new LedgerEntry(wall, 0, 0, 1, act));

    /// <summary>Restores the persisted state.</summary>
    public void Restore(PeerState state)
    {
        foreach ((FetchOutcome outcome, long count) in state.Outcomes) _outcomes[outcome] = count;
        _entries.AddRange(state.Ledger.TakeLast(PeerPolicy.LedgerMax));
    }

    /// <summary>Adds an entry. A full ledger evicts its oldest harmless entry first.</summary>
    private void Add(LedgerEntry line)
    {
        if (_entries.Count == PeerPolicy.LedgerMax)
        {
            int harmless = _entries.FindIndex(
                entry => entry.Act == LedgerAction.None && !SyncPeerScorer.IsRejected(entry.Outcome));
            _entries.RemoveAt(Math.Max(0, harmless));
        }

        _entries.Add(line);
    }
}
