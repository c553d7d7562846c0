using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Codec.Trie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Streaming.Rules;
using OpSync.SimulationKit;

namespace OpSync.Simulation.Ranges;

/// <summary>
/// Gives the blocks of a <see cref="StreamWorld"/> headers and receipts, and substitutes for a receipt reader grain that stores
/// nothing and has one execution client. The client's responses pass the real verification.
/// </summary>
/// <remarks>Of 4 consecutive blocks, one has no transaction, one has a log of the token, and two have another log.</remarks>
internal sealed class StreamReceiptSource(StreamWorld world)
{
    private static readonly byte[] Token = [.. Enumerable.Repeat((byte)0xaa, Address.Size)];
    private static readonly byte[] OtherContract = [.. Enumerable.Repeat((byte)0xbb, Address.Size)];

    private readonly Dictionary<BlockId, (byte[] Header, byte[] List)> _blocks = [];
    private int _inFlight;

    public static StreamIncludes All { get; } = new() { HasReceipts = true, HasHeads = true };

    public static StreamIncludes TokenLogs { get; } = new() { Logs = LogFilter.Of([Token], []), HasHeads = true };

    public TimeSpan Latency { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Maximum number of lists per response.</summary>
    public int PageLength { get; set; } = int.MaxValue;

    /// <summary>The client has not executed the blocks above this height.</summary>
    public ulong ExecutedTo { get; set; } = ulong.MaxValue;

    /// <summary>The client has pruned the receipts below this height.</summary>
    public ulong PrunedBelow { get; set; }

    /// <summary>True while the client returns the receipts of another block.</summary>
    public bool IsWrong { get; set; }

    /// <summary>True while calls to the grain time out.</summary>
    public bool IsSiloDown { get; set; }

    /// <summary>A fault of the whole chain or of all blocks, which precedes any other result.</summary>
    public ReceiptsFault Fault { get; set; }

    /// <summary>Serves the streams instead of this model, if it is set before they connect.</summary>
    public Func<StreamReceiptsRequest, Task<ReceiptsPage>>? Reader { get; set; }

    /// <summary>Number of lists in all responses.</summary>
    public int ListsSent { get; private set; }

    /// <summary>The heights of all requests.</summary>
    public List<ulong> Requested { get; } = [];

    public int InFlightPeak { get; private set; }

    /// <summary>The canonical blocks that the client has denied having.</summary>
    public HashSet<ulong> Denied { get; } = [];

    /// <summary>Restores a healthy client.</summary>
    public void Repair()
    {
        ExecutedTo = ulong.MaxValue;
        PrunedBelow = 0;
        IsWrong = false;
        IsSiloDown = false;
    }

    /// <summary>Returns the list with which a stream must send a block.</summary>
    public byte[] ExpectedOf(BlockId block, StreamIncludes includes) =>
        includes.HasReceipts || block.Number % 4 == 1 ? Of(block).List : ReceiptList.Write([]);

    public IGrainFactory Over(IGrainFactory grains)
    {
        IBlockReaderGrain real = grains.GetReader(world.Truth.Id);
        IBlockReaderGrain reader = StubProxy.Over(real, (method, arguments) => method.Name switch
        {
            nameof(IBlockReaderGrain.Read) => ReadBlocksAsync(real, (BlockPageQuery)arguments[0]!),
            nameof(IBlockReaderGrain.GetHeaders) => Task.FromResult(ReadHeaders((BlockRange)arguments[0]!)),
            _ => null,
        });
        Func<StreamReceiptsRequest, Task<ReceiptsPage>> read = Reader ?? ReadAsync;
        IReceiptReaderGrain receipts =
            StubProxy.Of<IReceiptReaderGrain>((_, arguments) => read((StreamReceiptsRequest)arguments[0]!));
        return StubProxy.Over(grains, (method, _) =>
        {
            if (method.ReturnType == typeof(IBlockReaderGrain)) return reader;
            return method.ReturnType == typeof(IReceiptReaderGrain) ? receipts : null;
        });
    }

    private async Task<BlockPage> ReadBlocksAsync(IBlockReaderGrain reader, BlockPageQuery query) =>
        new([.. (await reader.Read(query)).Blocks.Select(b => b with { Header = Of(b.Block).Header })]);

    private CanonicalHeaderList ReadHeaders(BlockRange span)
    {
        List<CanonicalHeader> headers = [];
        for (ulong number = span.First; number <= span.Last && world.World.Store().At(number) is { } entry; number++)
        {
            BlockId block = new(number, entry.Hash);
            headers.Add(new CanonicalHeader(block, Of(block).Header));
        }

        return new CanonicalHeaderList([.. headers]);
    }

    private async Task<ReceiptsPage> ReadAsync(StreamReceiptsRequest request)
    {
        Assert.InRange(request.Blocks.Length, 1, GetReceiptsRequest.BlocksMax);
        Requested.AddRange(request.Blocks.Select(static b => b.Block.Number));
        InFlightPeak = Math.Max(InFlightPeak, ++_inFlight);
        await Task.Delay(Latency, world.World.Time);
        _inFlight--;
        if (IsSiloDown) throw new TimeoutException();

        byte[]?[] lists = new byte[]?[request.Blocks.Length];
        int bytes = 0;
        ReceiptsPage? failure = null;
        foreach ((int index, ReceiptsBlockRef block) in request.Blocks.Take(PageLength).Index())
        {
            (byte[]? list, ReceiptsFault fault, string problem) = Serve(block);
            if (list is null) failure ??= new ReceiptsPage(lists, problem, fault);
            bytes += list?.Length ?? 0;
            if (bytes > request.BytesMax) return failure ?? new ReceiptsPage(lists) { NextBytes = list!.Length };
            lists[index] = list;
            if (list is not null) ListsSent++;
        }

        return failure ?? new ReceiptsPage(lists);
    }

    private (byte[]? List, ReceiptsFault Fault, string Problem) Serve(ReceiptsBlockRef wanted)
    {
        BlockId block = wanted.Block;
        if (Fault != ReceiptsFault.None) return (null, Fault, "the limit is 16 MiB");
        if (block.Number > ExecutedTo) return (null, ReceiptsFault.Unavailable, "the client is syncing");
        bool isCanonical = block == world.Truth.IdAt(block.Number);
        if (isCanonical && block.Number < PrunedBelow) Denied.Add(block.Number);
        if (!isCanonical || block.Number < PrunedBelow) return (null, ReceiptsFault.Denied, "the client does not have them");

        byte[] served = Of(IsWrong ? block with { Hash = default } : block).List;
        return new GetReceiptsRequest([wanted]).Check([served]).Value is ReceiptsResponse { Lists: [{ } list] }
            ? (list, ReceiptsFault.None, "")
            : (null, ReceiptsFault.Unavailable, "the client returned receipts that do not match the block");
    }

    private (byte[] Header, byte[] List) Of(BlockId block)
    {
        if (_blocks.TryGetValue(block, out (byte[] Header, byte[] List) known)) return known;

        // A log without topics, whose data is the block's hash.
        byte[] log = [0xf7, 0x94, .. block.Number % 4 == 1 ? Token : OtherContract, 0xc0, 0xa0, .. block.Hash.ToArray()];
        Receipt[] receipts = block.Number % 4 == 0 ? [] : [new Receipt(2, true, 21_000, log)];
        byte[] bloom = new byte[LogsBloom.Size];
        foreach (Receipt receipt in receipts) LogsBloom.Add(bloom, receipt.ReadLogs());
        Hash32 root = receipts is [] ? OrderedTrie.EmptyRoot : ReceiptList.ComputeRoot(receipts, hasNonces: true);
        _blocks[block] = (WriteHeader(root, bloom), ReceiptList.Write(receipts));
        return _blocks[block];
    }

    /// <summary>Writes a header up to its bloom. The 5 fields before the receipts root are empty.</summary>
    private static byte[] WriteHeader(Hash32 root, byte[] bloom)
    {
        int size = 5 + RlpWriter.StringSize(root.Bytes) + RlpWriter.StringSize(bloom);
        byte[] header = new byte[RlpWriter.HeaderSize(size) + size];
        RlpWriter writer = new(header);
        writer.WriteListHeader(size);
        for (int i = 0; i < 5; i++) writer.WriteUInt64(0);
        writer.WriteString(root.Bytes);
        writer.WriteString(bloom);
        return header;
    }
}
