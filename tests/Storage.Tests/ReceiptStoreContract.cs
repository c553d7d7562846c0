using OpSync.Codec.Primitives;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>Contract tests for every receipt store.</summary>
public abstract class ReceiptStoreContract : IAsyncLifetime
{
    private static readonly TestChain Chain = new(1), Other = new(2);

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected IBlockStore Blocks { get; private set; } = null!;

    private IReceiptStore Store => Blocks.Receipts!;

    /// <summary>Opens an empty store.</summary>
    protected abstract ValueTask<IBlockStore> OpenAsync();

    /// <summary>Opens the same store again, as after a restart.</summary>
    protected abstract ValueTask<IBlockStore> ReopenAsync();

    public async ValueTask InitializeAsync() => Blocks = await OpenAsync();

    public abstract ValueTask DisposeAsync();

    [Fact]
    public async Task Receipts_are_read_by_block_id_and_their_blocks_are_found_by_transaction_hash()
    {
        Assert.Equal([null], await ReadAsync(Chain, 7));
        Assert.Empty(await Store.FindAsync(Transaction(7, 0), Token));
        Assert.Equal(0, await Store.SizeFromAsync(0, Token));
        StoredReceipts replaced = Make(Other, 8);
        await Store.AppendAsync([Make(Chain, 8), Make(Chain, 7), replaced], 8, Token);
        await Store.AppendAsync([Make(Chain, 7), Make(Chain, 9)], 9, Token);   // existing receipts are kept
        Blocks = await ReopenAsync();
        Assert.Equal([List(Chain, 9), null, List(Chain, 7), List(Chain, 8)], await ReadAsync(Chain, 9, 10, 7, 8));
        Assert.Equal([replaced.List.ToArray()], await Store.ReadAsync([replaced.Block], long.MaxValue, Token));
        Assert.Equal([Id(Chain, 9)], await Store.FindAsync(Transaction(9, 1), Token));
        Assert.Equal(2, (await Store.FindAsync(Transaction(8, 0), Token)).Count);
        Assert.Empty(await Store.FindAsync(Transaction(10, 0), Token));
    }

    [Fact]
    public async Task Read_respects_the_byte_limit_and_marks_omitted_receipts()
    {
        await Store.AppendAsync([.. Enumerable.Range(1, 4).Select(static n => Make(Chain, (ulong)n))], 4, Token);
        long two = List(Chain, 1).Length + List(Chain, 2).Length;
        Assert.Equal([List(Chain, 1), List(Chain, 2), [], null], await Read([1, 2, 3, 9], two));
        Assert.Equal([List(Chain, 3), []], await Read([3, 4], 1));

        async Task<IReadOnlyList<byte[]?>> Read(ulong[] numbers, long bytes) =>
            await Store.ReadAsync([.. numbers.Select(static n => Id(Chain, n))], bytes, Token);
    }

    [Fact]
    public async Task Receipts_are_deleted_with_their_blocks_and_after_their_retention()
    {
        // Heights of several sections, and more than are deleted at once.
        await Blocks.AppendAsync(Chain.Items(1, 2_000), Token);
        for (ulong first = 1; first <= 2_000; first += 500)
            await Store.AppendAsync(
                [.. Enumerable.Range((int)first, 500).Select(static n => Make(Chain, (ulong)n))], first + 499, Token);
        await Store.AppendAsync([Make(Chain, 100_000)], 2_000, Token);
        long all = await Store.SizeFromAsync(0, Token), upper = await Store.SizeFromAsync(1_501, Token);
        Assert.InRange(upper, 1, all / 3);
        await Blocks.PruneBelowAsync(1_400, Token);
        Assert.Equal([null, List(Chain, 1_400)], await ReadAsync(Chain, 1_399, 1_400));
        Assert.Equal(upper, await Store.SizeFromAsync(1_501, Token));

        // Recently fetched receipts are kept, however old their blocks are.
        await Store.AppendAsync([Make(Chain, 3)], 2_000, Token);
        await Store.DeleteAsync(0, 2_000, Token);
        Assert.Equal([null, null, List(Chain, 1_501), List(Chain, 3)], await ReadAsync(Chain, 1_400, 1_500, 1_501, 3));
        Assert.Empty(await Store.FindAsync(Transaction(1_400, 0), Token));
        Assert.Equal([Id(Chain, 3)], await Store.FindAsync(Transaction(3, 0), Token));
        await Store.DeleteAsync(ulong.MaxValue, ulong.MaxValue, Token);
        Assert.Equal(0, await Store.SizeFromAsync(0, Token));
        Assert.Equal([null], await ReadAsync(Chain, 3));
    }

    [Fact]
    public async Task Size_based_prune_height_counts_both_blocks_and_receipts()
    {
        await Blocks.AppendAsync(Chain.Items(1, 1_000), Token);
        long blocks = (await Blocks.GetUsageAsync(Token)).Bytes;
        Assert.Equal(await Blocks.FindCutAsync(blocks / 2, Token), await FindCutAsync(blocks / 2));
        await Store.AppendAsync([.. Enumerable.Range(1, 1_000).Select(static n => Make(Chain, (ulong)n))], 1_000, Token);
        long all = blocks + await Store.SizeFromAsync(0, Token);

        // The store reports the previous size if the query is slow.
        await TestTime.UntilAsync(async () => (await Blocks.GetUsageAsync(Token)).ReceiptBytes, bytes => bytes == all - blocks);
        ulong cut = await FindCutAsync(all / 2);
        Assert.InRange(cut, 450ul, 550ul);
        Assert.Equal(0ul, await FindCutAsync(all));
    }

    private async Task<ulong> FindCutAsync(long bytes)
    {
        SizeRetentionSearch cut = new(bytes, await Store.SizeFromAsync(0, Token));
        ulong end;
        do end = await Blocks.FindCutAsync(cut.Blocks, Token);
        while (cut.Take(end, await Store.SizeFromAsync(end, Token)));
        return cut.End;
    }

    protected static StoredReceipts Make(TestChain chain, ulong number) =>
        new(Id(chain, number), List(chain, number), [Transaction(number, 0), Transaction(number, 1)]);

    private static BlockId Id(TestChain chain, ulong number) => new(number, chain.Hash(number));

    private static byte[] List(TestChain chain, ulong number) =>
        [.. Enumerable.Repeat(chain.Hash(number).ToArray(), 1 + ((int)number % 40)).SelectMany(static b => b)];

    private static Hash32 Transaction(ulong number, byte index) => new([index, .. new TestChain(3).Hash(number).Bytes[1..]]);

    private async Task<IReadOnlyList<byte[]?>> ReadAsync(TestChain chain, params ulong[] numbers) =>
        await Store.ReadAsync([.. numbers.Select(n => Id(chain, n))], long.MaxValue, Token);
}
