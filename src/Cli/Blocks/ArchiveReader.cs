using System.Buffers;
using OpSync.Codec.Archive;
using OpSync.Codec.OpStack;

namespace OpSync.Cli.Blocks;

/// <summary>Reads a file that <c>opsync export</c> or a stream of a service wrote.</summary>
internal sealed class ArchiveReader : BlockReader
{
    private ArchiveHeader _header;

    private ArchiveReader(Stream stream, PayloadResponseReader payloads) : base(stream, payloads)
    {
    }

    /// <summary>A stream without an end names the highest height there is.</summary>
    protected override bool ExpectsMore => Next <= _header.Last && _header.Last != long.MaxValue;

    /// <summary>Begins with a file of this chain.</summary>
    public static ArchiveReader Open(Stream stream, string name, ChainSpec chain, PayloadResponseReader payloads)
    {
        ArchiveReader reader = new(stream, payloads);
        if (!reader.TryTake(ArchiveHeader.Size, out ReadOnlySpan<byte> head)
            || ArchiveHeader.Read(head, out reader._header) != OperationStatus.Done)
            throw new IOException(
                $"{name} is neither an OpSync export file of a version this program knows nor a file of blocks in RLP.");
        if (reader._header.ChainId != chain.ChainId || reader._header.GenesisHash != chain.Genesis.Hash)
        {
            throw new IOException(
                $"{name} holds blocks of chain {reader._header.ChainId} with genesis {reader._header.GenesisHash}, "
                + $"not of chain {chain.ChainId}.");
        }

        reader.Next = reader._header.First;
        return reader;
    }

    protected override bool TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain)
    {
        isPlain = false;
        bool isRead = TryTake(ArchiveRecord.Size, out response);
        if (Next > _header.Last) return response.IsEmpty ? false : throw Broken("bytes follow the last block");
        if (!isRead) return false;
        if (ArchiveRecord.Read(response, PayloadByNumber.SizeMax, out ArchiveRecord record) != OperationStatus.Done)
            throw Broken("a record is malformed");
        if (record.Number != Next) throw Broken($"the file has height {record.Number} in its place");

        // A signature is not kept: nothing here can verify it yet.
        return (!record.HasSignature || TryTake(ArchiveRecord.SignatureSize, out _)) && TryTake(record.PayloadSize, out response);
    }
}
