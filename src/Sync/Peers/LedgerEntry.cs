namespace OpSync.Sync.Peers;

/// <summary>An entry in a peer's ledger. Repeats of the same outcome within a minute are merged into it.</summary>
/// <param name="When">Wall-clock time of the first occurrence.</param>
/// <param name="Outcome">The outcome; 0 if <paramref name="Act"/> is set.</param>
/// <param name="Amount">The change in score at that time, which decays afterwards.</param>
/// <param name="Act">The decision about the peer, if the entry records one.</param>
public sealed record LedgerEntry(
    DateTimeOffset When, FetchOutcome Outcome, double Amount, int Count = 1, LedgerAction Act = LedgerAction.None)
{
    /// <summary>The name of the outcome or decision.</summary>
    public string Reason => Act == LedgerAction.None ? Outcome.ToString() : Act.ToString();
}
