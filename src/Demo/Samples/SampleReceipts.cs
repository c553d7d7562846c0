using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;

namespace OpSync.Demo.Samples;

/// <summary>
/// Generates the receipts of a sample chain with <see cref="SampleChainOptions.HasReceipts"/>. Each transaction other than the
/// deposit logs one ERC-20 transfer, of one of three tokens (0x1111…, 0x2222…, 0x3333…) between two of 16 accounts.
/// </summary>
/// <remarks>Receipts depend only on their block, so a process that has the block can serve them.</remarks>
public static class SampleReceipts
{
    internal const ulong GasPerTransaction = 21_000;

    private const int Tokens = 3;
    private const int Accounts = 16;
    private const int AmountMax = 1_000_000_000;
    private const int LogSizeMax = 192;

    private static readonly Hash32 TransferTopic = Keccak256.Hash("Transfer(address,address,uint256)"u8);

    public static Receipt[] Of(ExecutionPayloadView block)
    {
        Receipt[] receipts = new Receipt[block.Transactions.Count];
        for (int i = 0; i < receipts.Length; i++)
            receipts[i] = Create(block.Transactions[i], i, block.BlockNumber, block.Version);
        return receipts;
    }

    /// <summary>Sets a block's receipts root and logs bloom from its transactions.</summary>
    internal static void Commit(ExecutionPayload block, PayloadVersion version)
    {
        Receipt[] receipts = [.. block.Transactions.Select((t, i) => Create(t.Span, i, block.BlockNumber, version))];
        block.ReceiptsRoot = ReceiptList.ComputeRoot(receipts, hasNonces: true);
        Array.Clear(block.LogsBloom);
        foreach (Receipt receipt in receipts) LogsBloom.Add(block.LogsBloom, receipt.ReadLogs());
    }

    private static Receipt Create(ReadOnlySpan<byte> transaction, int index, ulong number, PayloadVersion version)
    {
        byte type = transaction[0];
        ulong gas = GasPerTransaction * (ulong)(index + 1);
        if (type == (byte)TransactionType.Deposit)
        {
            ulong? depositVersion = version >= PayloadVersion.V2 ? 1 : null;   // from Canyon on
            return new Receipt(type, IsSuccess: true, gas, Logs: default, DepositNonce: number - 1, depositVersion);
        }

        // A transaction ends with its signature, which is random.
        SampleRandom random = new(BinaryPrimitives.ReadUInt64LittleEndian(transaction[^sizeof(ulong)..]), number);
        return new Receipt(type, IsSuccess: true, gas, CreateTransferLog(ref random));
    }

    private static ReadOnlyMemory<byte> CreateTransferLog(ref SampleRandom random)
    {
        Span<byte> token = stackalloc byte[Address.Size];
        token.Fill((byte)(0x11 * (1 + random.Next(Tokens))));
        Span<byte> amount = stackalloc byte[Hash32.Size];
        amount.Clear();
        BinaryPrimitives.WriteInt32BigEndian(amount[^sizeof(int)..], 1 + random.Next(AmountMax));
        int sender = random.Next(Accounts);
        int recipient = (sender + 1 + random.Next(Accounts - 1)) % Accounts;

        byte[] log = new byte[LogSizeMax];
        RlpWriter writer = new(log);
        int fields = writer.BeginList();
        writer.WriteString(token);
        int topics = writer.BeginList();
        writer.WriteString(TransferTopic.ToArray());
        writer.WriteString(TopicOf(sender));
        writer.WriteString(TopicOf(recipient));
        writer.EndList(topics);
        writer.WriteString(amount);
        writer.EndList(fields);
        return log.AsMemory(0, writer.Written);
    }

    /// <summary>Returns an account's address, from 0xa0a0… to 0xafaf…, padded to a topic.</summary>
    private static byte[] TopicOf(int account)
    {
        byte[] topic = new byte[Hash32.Size];
        topic.AsSpan(^Address.Size).Fill((byte)(0xa0 + account));
        return topic;
    }
}
