namespace OpSync.Sync.Peers;

/// <summary>A node's resolved address.</summary>
/// <param name="Address">An IP address.</param>
public sealed record ResolvedNodeEndpoint(string Address, int Port);
