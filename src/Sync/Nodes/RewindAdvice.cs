namespace OpSync.Sync.Nodes;

/// <summary>The least destructive manual rewind for each client, for when OpSync cannot reorg it.</summary>
internal static class RewindAdvice
{
    /// <summary>Returns rewind instructions.</summary>
    /// <param name="client">The client implementation, if known.</param>
    /// <param name="to">The height to rewind to.</param>
    public static string Describe(string? client, ulong to)
    {
        string reth = $"stop it, run `op-reth stage unwind to-block {to}`, and start it again";
        string geth = $"run `debug.setHead(\"0x{to:x}\")` in its console (`geth attach`)";
        string nethermind = $"call `debug_resetHead` with the hash of block {to} (requires the Debug JSON-RPC module)";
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
