namespace OpSync.Sync.Nodes;

/// <summary>The least destructive manual rewind for each client, for when OpSync cannot reorg it.</summary>
internal static class RewindAdvice
{
    /// <summary>Returns rewind instructions.</summary>
    /// <param name="client">The client implementation, if known.</param>
    /// <param name="to">The height to rewind to.</param>
    public static string Describe(string? client, ulong to)
    {
        string reth = $"stop it, run `op-reth stage unwind --chain CHAIN --datadir DIR to-block {to}` with the chain and "
            + "data directory of its start command, and start it again";
        string geth = $"run `debug.setHead(\"0x{to:x}\")` in its console (`geth attach`)";

        // debug_resetHead only stores the head from which Nethermind starts next time.
        string nethermind = $"call `debug_resetHead` with the hash of block {to} (requires the Debug JSON-RPC module), "
            + "then restart it";
        return client switch
        {
            ClientName.Reth => $"To rewind it, {reth}.",
            ClientName.Geth => $"To rewind it, {geth}.",
            ClientName.Nethermind => $"To rewind it, {nethermind}.",
            _ => $"To rewind op-reth, {reth}. For op-geth, {geth}. For Nethermind, "
                + $"{nethermind}.",
        };
    }
}
