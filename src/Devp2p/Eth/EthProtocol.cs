using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Numbers of the protocol eth/69 (EIP-7642) that both sides keep to.</summary>
public static class EthProtocol
{
    public const string Name = "eth";

    /// <summary>The only version spoken: every current client has it, and later ones add nothing for blocks.</summary>
    public const int Version = 69;

    /// <summary>Message ids that it takes up on a connection.</summary>
    public const int Length = 18;

    /// <summary>Headers, bodies or receipts lists in an answer at most.</summary>
    public const int ItemsMax = 1_024;

    /// <summary>An answer with bodies ends behind the one that passes this size, in bytes. Clients end theirs at 2 MiB. This one
    /// is still packed within a buffer of that size, and the next larger one has 4 MiB.</summary>
    public const int ResponseSizeSoft = 1_700_000;

    /// <summary>Largest message in bytes, not compressed. Clients drop whoever sends more.</summary>
    public const int MessageSizeMax = RlpxConnection.MessageSizeMax;

    /// <summary>Largest message of a peer that was never asked for anything. Clients send about 256 KiB of transactions at
    /// most, and no request is larger.</summary>
    public const int UnsolicitedSizeMax = 524_288;
}
