namespace OpSync.Codec.OpStack;

/// <summary>The rule that decided on a gossiped block: the first one that it breaks, in op-node's order (op-node
/// p2p/gossip.go).</summary>
public enum GossipRule : byte
{
    /// <summary>It breaks none: it is relayed and stored.</summary>
    None = 0,

    /// <summary>The data does not begin with a length.</summary>
    BadLength,

    /// <summary>It would unpack to more than 10 MiB.</summary>
    TooLarge,

    /// <summary>It would unpack to less than a signature and one byte.</summary>
    TooShort,

    /// <summary>It cannot be unpacked.</summary>
    BadSnappy,

    /// <summary>No signer is known here. Not the sender's fault.</summary>
    NoSigner,

    /// <summary>Somebody else than the signer signed it.</summary>
    WrongSigner,

    /// <summary>It is no payload of its topic's layout.</summary>
    BadPayload,

    /// <summary>It is more than a minute old.</summary>
    TooOld,

    /// <summary>It is more than 5 seconds ahead of our clock.</summary>
    TooEarly,

    /// <summary>The stated block hash is not that of the block.</summary>
    WrongHash,

    /// <summary>It has blob gas that blocks of its time cannot have.</summary>
    BlobGas,

    /// <summary>The configured fork times give blocks of its time another layout, or none of them is that of Jovian and it has
    /// the blob gas of Jovian. Perhaps they are wrong, so the sender is not to blame.</summary>
    OtherLayout,

    /// <summary>It is of Base and does not say its time as <see cref="OpStack.TimeDeposit"/> demands (base/base
    /// block_validity.rs).</summary>
    TimeDeposit,

    /// <summary>Six other blocks of its height were taken already.</summary>
    TooManyOfHeight,

    /// <summary>It was taken already.</summary>
    Seen,

    /// <summary>Something that was signed before is refused, and this block does not hang on what is known to be right. Whoever
    /// relays it breaks no rule.</summary>
    Unlinked,
}

/// <summary>What a rule means for a message that breaks it.</summary>
public static class GossipRules
{
    /// <summary>True if the message is dropped and nobody is blamed.</summary>
    public static bool IsIgnored(this GossipRule rule) =>
        rule is GossipRule.NoSigner or GossipRule.OtherLayout or GossipRule.Seen or GossipRule.Unlinked;

    /// <summary>True if the message is dropped and its sender should have known.</summary>
    public static bool IsRejected(this GossipRule rule) => rule != GossipRule.None && !rule.IsIgnored();

    /// <summary>True if the bytes alone prove the fault: neither our clock nor our configuration can be the cause.</summary>
    public static bool ProvesMisbehavior(this GossipRule rule) =>
        rule is GossipRule.BadLength or GossipRule.TooLarge or GossipRule.TooShort or GossipRule.BadSnappy;
}
