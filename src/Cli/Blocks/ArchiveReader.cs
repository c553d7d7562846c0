using System.Buffers;
using OpSync.Codec.Archive;
using OpSync.Codec.OpStack;

namespace OpSync.Cli.Blocks;

/// <summary>Reads an archive written by <c>opsync export</c> or by a block stream.</summary>
internal sealed class ArchiveReader : BlockReader
{
    private ArchiveHeader _header;

    private ArchiveReader(Stream stream, PayloadResponseReader payloads) : base(stream, payloads)
    {
    }

    /// <summary>True if the header announces more blocks. An open-ended stream has the maximum height in its header.</summary>
    protected override bool ExpectsMore => Next <= _header.Last && _header.Last != long.MaxValue;

    /// <summary>Opens an archive and checks that it belongs to this chain.</summary>
    public static ArchiveReader Open(Stream stream, string name, ChainSpec chain, PayloadResponseReader payloads)
    {
        ArchiveReader reader = new(stream, payloads);
        if (!reader.TryTake(ArchiveHeader.Size, out ReadOnlySpan<byte> head)
            || ArchiveHeader.Read(head, out reader._header) != OperationStatus.Done)
        {
            throw new CommandFailedException(
                $"{name} has an unsupported format. Expected an OpSync export file of a supported version, or RLP blocks.");
        }

        if (reader._header.ChainId != chain.ChainId || reader._header.GenesisHash != chain.Genesis.Hash)
        {
            throw new CommandFailedException(
                $"{name} contains blocks of chain {reader._header.ChainId} with genesis {reader._header.GenesisHash}, "
                + $"not of chain {chain.ChainId}.");
        }

        reader.Next = reader._header.First;
        return reader;
    }

    protected override bool TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain)
    {
        isPlain = false;
        bool isRead = TryTake(ArchiveRecord.Size, out response);
        if (Next > _header.Last) return response.IsEmpty ? false : throw Broken("unexpected data after the last block");
        if (!isRead) return false;
        if (ArchiveRecord.Read(response, PayloadByNumber.SizeMax, out ArchiveRecord record) != OperationStatus.Done)
            throw Broken("a record is malformed");
        if (record.Number != Next) throw Broken($"found height {record.Number} instead");

        // Skip the signature, because it cannot be verified here yet.
        return (!record.HasSignature || TryTake(ArchiveRecord.SignatureSize, out _)) && TryTake(record.PayloadSize, out response);
    }
}
