namespace OpSync.Model;

/// <summary>How much an anchor, and every block linked to it, can be relied on. A greater value outranks a smaller one.</summary>
/// <remarks>The order is that of docs/internals/adr/0003. Values are persisted: never renumber them.</remarks>
public enum TrustRank : byte
{
    /// <summary>The block is not trusted.</summary>
    None = 0,

    /// <summary>Given by a caller of a range; makes blocks visible to that caller's range only.</summary>
    Caller = 10,

    /// <summary>
    /// The block is trusted but does not link to the canonical chain. It is not served until its branch has been traced back to
    /// that chain.
    /// </summary>
    Doubted = 15,

    /// <summary>Signed by the unsafe block signer.</summary>
    Signed = 20,

    /// <summary>Configured, or posted by an administrator.</summary>
    Configured = 30,

    /// <summary>Safe by derivation, as reported by a configured trusted source.</summary>
    Safe = 40,

    /// <summary>Finalized, as reported by a configured trusted source. Never reorged out.</summary>
    Finalized = 50,
}
