using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Constants of eth/69 (EIP-7642).</summary>
public static class EthProtocol
{
    public const string Name = "eth";

    /// <summary>The only supported version. All current clients have it, and later versions add nothing for blocks.</summary>
    public const int Version = 69;

    /// <summary>Message ids that it takes up on a connection.</summary>
    public const int Length = 18;

    /// <summary>Maximum number of headers, bodies or receipt lists per response.</summary>
    public const int ItemsMax = 1_024;

    /// <summary>
    /// Soft limit in bytes for a bodies response; the body that exceeds it is the last. Clients use 2 MiB. This value lets the
    /// compressed response fit a 2 MiB buffer; the next pool size is 4 MiB.
    /// </summary>
    public const int ResponseSizeSoft = 1_700_000;

    /// <summary>Maximum uncompressed message size in bytes. Clients disconnect peers that exceed it.</summary>
    public const int MessageSizeMax = RlpxConnection.MessageSizeMax;

    /// <summary>
    /// Maximum message size from a peer that was never sent a request. Clients send at most about 256 KiB of transactions, and no
    /// request is larger.
    /// </summary>
    public const int UnsolicitedSizeMax = 524_288;
}
