using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;

namespace OpSync.Cli.Blocks;

/// <summary>Reads a file that an execution client wrote: see <see cref="BlockRlp"/>.</summary>
internal sealed class ClientBlockReader(Stream stream, ChainSpec chain, PayloadResponseReader payloads)
    : BlockReader(stream, payloads)
{
    /// <summary>An RLP list longer than 55 bytes starts with 0xf7 plus the size of its length field.</summary>
    private const int LongList = 0xf7;

    private const int LengthSizeMax = 4;

    private bool _hasBegun;

    /// <summary>Whether a stream begins with a block.</summary>
    public static bool CanRead(Stream stream)
    {
        try
        {
            return stream.ReadByte() is > LongList and <= LongList + LengthSizeMax;
        }
        catch (InvalidDataException)
        {
            return false;   // decompression failed
        }
    }

    protected override bool TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain)
    {
        isPlain = true;
        response = default;
        if (!TryTake(1, out ReadOnlySpan<byte> first)) return false;
        int lengthSize = first[0] - LongList;
        if (lengthSize is < 1 or > LengthSizeMax) throw Broken("expected an RLP block");
        if (!TryTake(lengthSize, out ReadOnlySpan<byte> length)) return false;
        uint size = 0;
        foreach (byte part in length) size = (size << 8) | part;
        if (size > PayloadByNumber.SizeMax) throw Broken("the block exceeds the maximum size");
        if (!TryTake((int)size, out ReadOnlySpan<byte> items)) return false;

        RlpReader rest = new(items);
        if (!rest.TryReadList(out _)) throw Broken("the block has no header");
        byte[] header = items[..^rest.Rest.Length].ToArray();
        if (!HeaderInfo.TryRead(header, out HeaderInfo facts)) throw Broken("the block header is malformed");
        if (!_hasBegun) Next = facts.Number;
        _hasBegun = true;
        if (facts.Number != Next) throw Broken($"found height {facts.Number} instead");
        if (Next < chain.Genesis.Number) throw Broken($"the blocks of chain {chain.ChainId} begin at {chain.Genesis.Number}");
        if (facts.HasUnknownForkFields)
            throw Broken("the block belongs to an unsupported hardfork; upgrade OpSync");
        if (!new BodyMatcher([header]).TryJoin(0, BlockRlp.BodyOf(rest.Rest), out JoinedBlock block))
            throw Broken("not an OP Stack block, or its transactions were pruned");
        byte[] plain = new byte[PayloadByNumber.ResponseHeaderSize + block.SszSize];
        PayloadResponse.WritePlainHead(block.Version, plain);
        block.WriteSsz(plain.AsSpan(PayloadByNumber.ResponseHeaderSize));
        response = plain;
        return true;
    }
}
