namespace OpSync.Codec.OpStack;

/// <summary>The first validation rule that a gossiped block violates, in op-node's order (op-node p2p/gossip.go).</summary>
public enum GossipRule : byte
{
    /// <summary>The block is valid, and is relayed and stored.</summary>
    None = 0,

    /// <summary>The data does not begin with a length.</summary>
    BadLength,

    /// <summary>The decompressed size exceeds 10 MiB.</summary>
    TooLarge,

    /// <summary>The decompressed size is less than a signature plus one byte.</summary>
    TooShort,

    /// <summary>The data cannot be decompressed.</summary>
    BadSnappy,

    /// <summary>No signer is configured. The sender is not at fault.</summary>
    NoSigner,

    /// <summary>The block was not signed by the expected signer.</summary>
    WrongSigner,

    /// <summary>The data is not a valid payload of its topic's version.</summary>
    BadPayload,

    /// <summary>It is more than a minute old.</summary>
    TooOld,

    /// <summary>It is more than 5 seconds ahead of our clock.</summary>
    TooEarly,

    /// <summary>
    /// The block has a transaction without bytes, or takes the place of genesis. No client can execute it, but op-node relays it.
    /// </summary>
    Unusable,

    /// <summary>The stated block hash is not that of the block.</summary>
    WrongHash,

    /// <summary>It has blob gas that blocks of its time cannot have.</summary>
    BlobGas,

    /// <summary>
    /// The configured hardfork times imply a different payload version, or the block uses Jovian blob gas and Jovian is not
    /// configured. The local config may be wrong, so the sender is not penalized.
    /// </summary>
    OtherLayout,

    /// <summary>
    /// A Base block lacks the valid <see cref="OpStack.TimeDeposit"/> that it requires, or has an unexpected one (base/base
    /// block_validity.rs).
    /// </summary>
    TimeDeposit,

    /// <summary>Six other blocks were already accepted at this height.</summary>
    TooManyOfHeight,

    /// <summary>The block was already accepted.</summary>
    Seen,

    /// <summary>
    /// An earlier signed block was rejected, and this block does not descend from a block known to be valid. The relaying peer is
    /// not at fault.
    /// </summary>
    Unlinked,
}

/// <summary>Classifies gossip rule violations.</summary>
public static class GossipRules
{
    /// <summary>True if the message is dropped without a penalty.</summary>
    public static bool IsIgnored(this GossipRule rule) =>
        rule is GossipRule.NoSigner or GossipRule.Unusable or GossipRule.OtherLayout or GossipRule.Seen or GossipRule.Unlinked;

    /// <summary>True if the message is dropped and its sender should have rejected it.</summary>
    public static bool IsRejected(this GossipRule rule) => rule != GossipRule.None && !rule.IsIgnored();

    /// <summary>
    /// True if the bytes alone prove misbehavior, so that neither our clock nor our configuration can be the cause.
    /// </summary>
    public static bool ProvesMisbehavior(this GossipRule rule) =>
        rule is GossipRule.BadLength or GossipRule.TooLarge or GossipRule.TooShort or GossipRule.BadSnappy;
}
