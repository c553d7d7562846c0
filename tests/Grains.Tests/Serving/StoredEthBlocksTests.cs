using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;
using OpSync.Silo.Chains;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Serving;

/// <summary>Responses to execution clients contain blocks of a single branch, and only signed blocks.</summary>
public sealed class StoredEthBlocksTests : IAsyncDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("opsync-eth-").FullName;
    private readonly FakeTime _time = new();
    private DataDirectory? _directory;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IBlockStore Store => _directory!.Blocks;

    public async ValueTask DisposeAsync()
    {
        if (_directory is not null) await _directory.DisposeAsync();
        Directory.Delete(_path, recursive: true);
    }

    /// <summary>Every third block from 1 to 40 has no stored header, as written by an older version.</summary>
    [Theory]
    [InlineData(5, 4, 0, false, new[] { 5, 6, 7, 8 })]
    [InlineData(5, 4, 0, true, new[] { 5, 4, 3, 2 })]
    [InlineData(5, 4, 2, false, new[] { 5, 8, 11, 14 })]
    [InlineData(20, 4, 2, true, new[] { 20, 17, 14, 11 })]
    [InlineData(38, 9, 0, false, new[] { 38, 39, 40 })]
    [InlineData(38, 9, 1, false, new[] { 38, 40 })]
    [InlineData(3, 9, 0, true, new[] { 3, 2, 1 })]
    [InlineData(3, 9, 1, true, new[] { 3, 1 })]
    [InlineData(41, 3, 0, false, new int[0])]
    [InlineData(41, 3, 0, true, new int[0])]
    [InlineData(41, 3, 5, true, new int[0])]
    public async Task Headers_match_the_query_up_to_either_end_of_the_chain(
        int start, int count, int skip, bool isDown, int[] expected)
    {
        StoredEthBlocks blocks = Open(TestChain.Right.Spec);
        await AddAsync(TestChain.Right, 1, 40, hasHeader: static n => n % 3 != 0);
        HeadersQuery byNumber = new((ulong)start, null, count, (ulong)skip, isDown);
        HeadersQuery byHash = byNumber with { Start = 0, StartHash = TestChain.Right.HashAt((ulong)start) };
        foreach (HeadersQuery query in new[] { byNumber, byHash })
            Assert.Equal(expected.Select(static n => TestChain.Right.HashAt((ulong)n)), await HashesAsync(blocks, query));
    }

    [Fact]
    public async Task Blocks_that_are_non_canonical_or_have_rank_None_or_Caller_are_not_served()
    {
        StoredEthBlocks blocks = Open(TestChain.Right.Spec);
        await AddAsync(TestChain.Right, 1, 20);
        await AddAsync(TestChain.Right, 21, 22, TrustRank.Caller);
        await AddAsync(TestChain.Wrong, 15, 16);
        await Store.LowerRankAsync(new BlockRange(18, 20), TrustRank.None, Token);
        Hash32[] absent =
            [TestChain.Right.HashAt(18), TestChain.Right.HashAt(21), TestChain.Wrong.HashAt(15), TestChain.Wrong.HashAt(700)];
        foreach (Hash32 hash in absent)
        {
            Assert.Empty(await HashesAsync(blocks, new HeadersQuery(0, hash, 1)));
            Assert.Empty(await BodiesAsync(blocks, [hash]));
            Assert.Null(await blocks.FindNumberAsync(hash, Token));
        }

        Assert.Equal(
            [TestChain.Right.HashAt(16), TestChain.Right.HashAt(17)], await HashesAsync(blocks, new HeadersQuery(16, null, 9)));
        Assert.Equal(17UL, await blocks.FindNumberAsync(TestChain.Right.HashAt(17), Token));
        Assert.Single(await BodiesAsync(blocks, [TestChain.Right.HashAt(17), .. absent, TestChain.Right.HashAt(16)]));
    }

    [Theory]
    [InlineData(0, false, 2)]
    [InlineData(0, false, 3)]
    [InlineData(0, true, 2)]
    [InlineData(1, false, 9)]
    [InlineData(3, true, 2)]
    public async Task Response_contains_one_branch_despite_a_reorg_between_two_reads(int skip, bool isDown, int readsBefore)
    {
        int reads = 0;
        StoredEthBlocks blocks = Open(TestChain.Right.Spec, inner => StubProxy.Over(
            inner, (method, args) => method.Name == nameof(IBlockStore.ReadHeadersAsync) ? ReadAsync(inner, args) : null));
        await AddAsync(TestChain.Right, 280, 320);
        await AddAsync(TestChain.Fork, 300, 320);

        ulong start = isDown ? 320UL : 290;
        HeadersQuery query = new(start, null, isDown ? 10 : 31 / (skip + 1), (ulong)skip, isDown);
        Hash32[] found = await HashesAsync(blocks, query);
        Assert.True(reads > readsBefore);
        Assert.Equal(Enumerable.Range(0, query.Count).Select(i => TestChain.Fork.HashAt(query.HeightAt(start, i)!.Value)), found);

        async ValueTask<IReadOnlyList<StoredHeader>> ReadAsync(IBlockStore inner, object?[] args)
        {
            if (++reads == readsBefore)
            {
                BlockId[] fork = [.. Enumerable.Range(300, 21).Select(static n => TestChain.Fork.IdAt((ulong)n))];
                Assert.True(await inner.SetCanonicalAsync(fork, TrustRank.Signed, Token));
            }

            return await inner.ReadHeadersAsync((ulong)args[0]!, (TrustRank)args[1]!, Math.Min((int)args[2]!, 8), Token);
        }
    }

    [Fact]
    public async Task Advertised_range_tracks_the_tip_gaps_reorgs_and_pruning()
    {
        StoredEthBlocks blocks = Open(TestChain.Right.Spec);
        await UntilHeldAsync(0, TestChain.Right.IdAt(0));
        Assert.False(blocks.HasBlocks);

        await AddAsync(TestChain.Right, 290, 300);
        await UntilHeldAsync(290, TestChain.Right.IdAt(300));
        Assert.True(blocks.HasBlocks);
        await AddAsync(TestChain.Right, 303, 304);   // a gap, as when gossip missed a block
        await UntilHeldAsync(303, TestChain.Right.IdAt(304));
        await AddAsync(TestChain.Right, 301, 302);
        await UntilHeldAsync(290, TestChain.Right.IdAt(304));
        await AddAsync(TestChain.Right, 280, 289);   // older blocks from a backfill
        await UntilHeldAsync(280, TestChain.Right.IdAt(304));

        await AddAsync(TestChain.Fork, 300, 304);
        BlockId[] fork = [.. Enumerable.Range(300, 5).Select(static n => TestChain.Fork.IdAt((ulong)n))];
        Assert.True(await Store.SetCanonicalAsync(fork, TrustRank.Signed, Token));
        await UntilHeldAsync(280, TestChain.Fork.IdAt(304));
        await Store.LowerRankAsync(new BlockRange(302, 304), TrustRank.None, Token);
        await UntilHeldAsync(280, TestChain.Fork.IdAt(301));
        await Store.PruneBelowAsync(295, Token);
        await UntilHeldAsync(295, TestChain.Fork.IdAt(301));

        Task UntilHeldAsync(ulong first, BlockId last) => SiloWorld.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(100));
                ServedBlockRange held = blocks.Served;
                return Task.FromResult((held.First, held.Last, held.LastHash) == (first, last.Number, last.Hash));
            },
            () => $"{blocks.Served}, not {first} to {last}");
    }

    [Fact]
    public async Task Recorded_chain_across_all_hardforks_is_served_with_matching_hashes()
    {
        StoredEthBlocks blocks = Open(DevnetChain.Spec);
        List<BlockId> ids = DevnetBlocks.Ids;
        await AddAsync(
            DevnetChain.Spec,
            DevnetChain.Responses().Select(r => (ids[(int)r.Number], ids[(int)r.Number - 1].Hash, r.Response)));
        await AssertWholeAsync(blocks, [.. ids.Skip(1)]);
    }

    [Fact]
    public async Task Real_blocks_are_served_with_matching_hashes()
    {
        StoredEthBlocks blocks = Open(Networks.OpMainnet);
        RealBlock[] real = [.. Enumerable.Range(109279674, 6).Select(static n => RealBlock.Load($"op-mainnet-{n}"))];
        await AddAsync(Networks.OpMainnet, real.Select(static b =>
            (new BlockId(b.Number, b.Hash), b.Payload.ParentHash, PayloadResponse.Encode(b.Ssz, b.Version))));
        await AssertWholeAsync(blocks, [.. real.Select(static b => new BlockId(b.Number, b.Hash))]);
    }

    /// <summary>Asserts that the headers have the expected hashes and that the bodies match the headers.</summary>
    private static async Task AssertWholeAsync(StoredEthBlocks blocks, BlockId[] expected)
    {
        Hash32[] hashes = [.. expected.Select(static b => b.Hash)];
        using EthResponseBuilder answer = new(hashes.Length);
        await blocks.ReadHeadersAsync(new HeadersQuery(expected[0].Number, null, hashes.Length), answer, Token);
        List<ReadOnlyMemory<byte>> headers = ItemsOf(answer);
        Assert.Equal(hashes, headers.Select(HashOf));

        List<ReadOnlyMemory<byte>> bodies = await BodiesAsync(blocks, hashes);
        Assert.Equal(hashes.Length, bodies.Count);
        BodyMatcher matcher = new(headers);
        for (int i = 0; i < bodies.Count; i++)
        {
            Assert.True(matcher.TryTake(bodies[i].Span, out int index, out _));
            Assert.Equal(i, index);
        }
    }

    private static async Task<Hash32[]> HashesAsync(StoredEthBlocks blocks, HeadersQuery query)
    {
        using EthResponseBuilder answer = new(query.Count);
        await blocks.ReadHeadersAsync(query, answer, Token);
        return [.. ItemsOf(answer).Select(HashOf)];
    }

    private static async Task<List<ReadOnlyMemory<byte>>> BodiesAsync(StoredEthBlocks blocks, Hash32[] hashes)
    {
        using EthResponseBuilder answer = new(hashes.Length);
        await blocks.ReadBodiesAsync(hashes, answer, Token);
        return ItemsOf(answer);
    }

    private static Hash32 HashOf(ReadOnlyMemory<byte> header)
    {
        Assert.True(HeaderInfo.TryRead(header.Span, out HeaderInfo facts));
        return facts.Hash;
    }

    private static List<ReadOnlyMemory<byte>> ItemsOf(EthResponseBuilder answer)
    {
        byte[] message = answer.Finish(1).ToArray();
        RlpReader reader = new(message);
        Assert.True(reader.TryReadList(out RlpReader outer));
        Assert.True(outer.TryReadUInt64(out _));
        Assert.True(outer.TryReadList(out RlpReader list));
        List<ReadOnlyMemory<byte>> items = [];
        while (!list.IsEnd)
        {
            int start = message.Length - list.Rest.Length;
            Assert.True(list.TryReadList(out _));
            items.Add(message.AsMemory(start..(message.Length - list.Rest.Length)));
        }

        return items;
    }

    private StoredEthBlocks Open(ChainSpec chain, Func<IBlockStore, IBlockStore>? change = null)
    {
        _directory = DataDirectory.OpenWriter(_path, new ChainIdentity(chain.ChainId, chain.Genesis.Hash));
        return new StoredEthBlocks(new ServedChain(chain, change?.Invoke(Store) ?? Store), _time, Token);
    }

    private Task AddAsync(
        TestChain chain, ulong first, ulong last, TrustRank rank = TrustRank.Signed, Func<ulong, bool>? hasHeader = null) =>
        AddAsync(chain.Spec, Enumerable.Range((int)first, (int)(last - first) + 1).Select(n =>
            (chain.IdAt((ulong)n), chain[(ulong)n].ParentHash, chain.WireAt((ulong)n))), rank, hasHeader);

    private async Task AddAsync(
        ChainSpec chain, IEnumerable<(BlockId Id, Hash32 Parent, byte[] Wire)> blocks, TrustRank rank = TrustRank.Signed,
        Func<ulong, bool>? hasHeader = null)
    {
        byte[] header = new byte[BlockHeaderView.SizeMax];
        foreach ((BlockId Id, Hash32 Parent, byte[] Wire)[] some in blocks.Chunk(256))
        {
            await Store.AppendAsync([.. some.Select(b => new AppendItem(
                new StoredBlock(
                    b.Id.Number, b.Id.Hash, b.Parent, chain.TimestampOf(b.Id.Number), b.Wire,
                    Header: hasHeader?.Invoke(b.Id.Number) == false
                        ? null : header[..HeaderExtractor.Extract(chain, b.Wire, b.Id, header)]),
                rank))], Token);
        }
    }
}
