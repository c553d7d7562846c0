using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>
/// Serves blocks from an execution client export file: concatenated <c>[header, transactions, ommers, withdrawals]</c> lists,
/// starting with the block after genesis. Thread-safe.
/// </summary>
/// <remarks>Loads the whole file into memory; intended for test chains.</remarks>
public sealed class ChainFile : IEthBlocks
{
    // A body without a transaction, as genesis has it.
    private static readonly byte[] EmptyBody = [0xc2, 0xc0, 0xc0];
    private static readonly byte[] EmptyBodyWithWithdrawals = [0xc3, 0xc0, 0xc0, 0xc0];

    private readonly List<(ReadOnlyMemory<byte> Header, ReadOnlyMemory<byte> Body)> _blocks = [];
    private readonly Dictionary<Hash32, int> _indexByHash = [];

    private ChainFile(GenesisFile genesis)
    {
        RlpReader reader = new(genesis.Header.Span);
        reader.TryReadList(out RlpReader fields);
        int count = 0;
        for (; fields.TryReadString(out _); count++)
        {
        }

        const int FieldsBeforeWithdrawals = 16;
        _indexByHash[genesis.Chain.Forks.Genesis] = 0;
        _blocks.Add((genesis.Header, count > FieldsBeforeWithdrawals ? EmptyBodyWithWithdrawals : EmptyBody));
        Served = new ServedBlockRange(0, 0, genesis.Chain.Forks.Genesis, genesis.Timestamp);
    }

    public ServedBlockRange Served { get; private set; }

    /// <exception cref="InvalidDataException">
    /// The file is not a chain from this genesis. The message names the first invalid block.
    /// </exception>
    public static ChainFile Read(string path, GenesisFile genesis) => Read(File.ReadAllBytes(path), genesis);

    /// <exception cref="InvalidDataException">
    /// The content is not a chain from this genesis. The message names the first invalid block.
    /// </exception>
    public static ChainFile Read(ReadOnlyMemory<byte> content, GenesisFile genesis)
    {
        ChainFile file = new(genesis);
        while (!content.IsEmpty)
        {
            RlpReader reader = new(content.Span);
            if (!reader.TryReadList(out RlpReader block)) throw Broken("is not an RLP list");
            ReadOnlyMemory<byte> items = content[..^reader.Rest.Length][^block.Rest.Length..];
            content = content[^reader.Rest.Length..];
            if (!block.TryReadList(out _)) throw Broken("has no header");
            ReadOnlyMemory<byte> header = items[..^block.Rest.Length];
            if (!HeaderInfo.TryRead(header.Span, out HeaderInfo info)) throw Broken("has a header that cannot be read");
            if (info.Number != file.Served.Last + 1 || info.ParentHash != file.Served.LastHash)
                throw Broken("does not build on the one before");
            file.Add(header, items[header.Length..], info);
        }

        return file;

        InvalidDataException Broken(string problem) => new($"Block {file.Served.Last + 1} {problem}.");
    }

    public ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        ulong first = query.Start;
        if (query.StartHash is { } hash)
        {
            if (!_indexByHash.TryGetValue(hash, out int index)) return default;
            first = (ulong)index;
        }

        while (!response.IsFull && query.HeightAt(first, response.Count) is { } number && number < (ulong)_blocks.Count)
            response.TryAdd(_blocks[(int)number].Header.Span);
        return default;
    }

    public ValueTask ReadBodiesAsync(
        ReadOnlyMemory<Hash32> hashes, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        foreach (Hash32 hash in hashes.Span)
        {
            if (!_indexByHash.TryGetValue(hash, out int index) || !response.TryAdd(_blocks[index].Body.Span)) break;
        }

        return default;
    }

    public ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) =>
        new(_indexByHash.TryGetValue(hash, out int index) ? (ulong)index : null);

    private void Add(ReadOnlyMemory<byte> header, ReadOnlyMemory<byte> bodyItems, in HeaderInfo info)
    {
        _indexByHash[info.Hash] = _blocks.Count;
        _blocks.Add((header, BlockRlp.BodyOf(bodyItems.Span)));
        Served = new ServedBlockRange(0, info.Number, info.Hash, info.Timestamp);
    }
}
