namespace OpSync.Sync.Peers;

/// <summary>The calls that one data source has in flight.</summary>
/// <param name="Blocks">Number of blocks that ranges have requested.</param>
/// <param name="Calls">Number of other calls, to an execution client or an RPC endpoint.</param>
/// <param name="Slots">The slots that those calls take in the <see cref="CallWindow"/>.</param>
/// <param name="TipCalls">Number of those calls that are for the receipts of the tip.</param>
public readonly record struct SourceLoad(int Blocks, int Calls = 0, double Slots = 0, int TipCalls = 0);
