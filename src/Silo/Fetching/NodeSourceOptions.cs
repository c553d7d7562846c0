namespace OpSync.Silo.Fetching;

/// <summary>Settings for fetching blocks and receipts from the fleet's own execution clients.</summary>
/// <param name="IsOn">False if no node is used as a data source.</param>
/// <param name="Order">Precedence of the nodes. They come last by default, because they serve production traffic.</param>
public sealed record NodeSourceOptions(bool IsOn, PeerPreference Order = PeerPreference.Last);
