namespace OpSync.Sync.Nodes;

/// <summary>What a person can do for a client that OpSync cannot take back to an earlier block: the mildest means that each
/// program has.</summary>
internal static class RewindAdvice
{
    /// <summary>How to take a client back.</summary>
    /// <param name="client">Its program, if that is known.</param>
    /// <param name="to">Height of its newest block from then on.</param>
    public static string Describe(string? client, ulong to)
    {
        string reth = $"stop it, run `op-reth stage unwind to-block {to}`, and start it again";
        string geth = $"run `debug.setHead(\"0x{to:x}\")` in its console (`geth attach`)";
        string nethermind = $"call `debug_resetHead` with the hash of block {to} (requires the Debug JSON-RPC module)";
        return client switch
        {
            ClientName.Reth => $"To take it back, {reth}.",
            ClientName.Geth => $"To take it back, {geth}.",
            ClientName.Nethermind => $"To take it back, {nethermind}.",
            _ => $"To take it back: if it is an op-reth, {reth}; if it is an op-geth, {geth}; if it is a Nethermind, "
                + $"{nethermind}.",
        };
    }
}
