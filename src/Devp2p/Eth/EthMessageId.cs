namespace OpSync.Devp2p.Eth;

/// <summary>
/// eth/69 message IDs, relative to the protocol's offset on a connection (devp2p caps/eth.md). A response has the ID of its
/// request plus 1.
/// </summary>
internal enum EthMessageId : byte
{
    Status = 0x00,

    /// <summary>From eth/69 on, clients disconnect a peer that sends this or <see cref="NewBlock"/>.</summary>
    NewBlockHashes = 0x01,
    Transactions = 0x02,
    GetBlockHeaders = 0x03,
    BlockHeaders = 0x04,
    GetBlockBodies = 0x05,
    BlockBodies = 0x06,
    NewBlock = 0x07,
    NewPooledTransactionHashes = 0x08,
    GetPooledTransactions = 0x09,
    PooledTransactions = 0x0a,
    GetReceipts = 0x0f,
    Receipts = 0x10,
    BlockRangeUpdate = 0x11,
}
