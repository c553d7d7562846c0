using OpSync.Codec.OpStack;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>
/// A block in the export format of execution clients: <c>[header, transactions, ommers, withdrawals]</c>, concatenated.
/// </summary>
public static class BlockRlp
{
    public static byte[] Write(ReadOnlySpan<byte> header, ExecutionPayloadView payload)
    {
        byte[] body = new byte[BodyRlp.SizeOf(payload)];
        BodyRlp.Write(payload, body);
        new RlpReader(body).TryReadList(out RlpReader items);
        return RlpItem.ListOf(header, items.Rest);
    }

    /// <summary>Builds the wire encoding of a block body from the items that follow the header.</summary>
    public static byte[] BodyOf(ReadOnlySpan<byte> items) => RlpItem.ListOf(items);
}
