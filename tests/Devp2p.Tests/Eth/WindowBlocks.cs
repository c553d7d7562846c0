using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Model;
using OpSync.PeerKit;
using OpSync.TestKit;

namespace OpSync.Devp2p.Tests.Eth;

/// <summary>Part of the recorded chain, as held by a server that started from an anchor and is still syncing.</summary>
internal sealed class WindowBlocks(int first, int last) : IEthBlocks
{
    private static readonly List<BlockId> Ids = DevnetBlocks.Ids;

    private volatile int _last = last;

    public int First { get; } = first;

    /// <summary>The latest block.</summary>
    public int Last { get => _last; set => _last = value; }

    public ServedBlockRange Served
    {
        get
        {
            int last = Last;
            return new ServedBlockRange(
                (ulong)First, (ulong)last, Ids[last].Hash, DevnetFile.Genesis.Timestamp + (2 * (ulong)last));
        }
    }

    public static Hash32 HashOf(int number) => Ids[number].Hash;

    public async ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder answer, CancellationToken cancellationToken)
    {
        BlockRange held = new((ulong)First, (ulong)Last);
        if (query.StartHash is { } hash && Find(hash) < 0) return;
        ulong first = query.StartHash is { } start ? (ulong)Find(start) : query.Start;
        while (!answer.IsFull && query.HeightAt(first, answer.Count) is { } number && held.Contains(number))
        {
            using EthResponseBuilder one = new(1);
            await DevnetFile.Blocks.ReadHeadersAsync(new HeadersQuery(number, null, 1), one, cancellationToken);
            answer.TryAdd(one.First);
        }
    }

    public async ValueTask ReadBodiesAsync(
        ReadOnlyMemory<Hash32> hashes, EthResponseBuilder answer, CancellationToken cancellationToken)
    {
        int count = 0;
        while (count < hashes.Length && Find(hashes.Span[count]) is var number && number >= First && number <= Last) count++;
        await DevnetFile.Blocks.ReadBodiesAsync(hashes[..count], answer, cancellationToken);
    }

    /// <summary>Headers below the first body can be looked up by hash, as on a chain verified from genesis.</summary>
    public ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) =>
        new(Find(hash) is var number && number >= 0 && number <= Last ? (ulong)number : null);

    private static int Find(Hash32 hash) => Ids.FindIndex(id => id.Hash == hash);
}
