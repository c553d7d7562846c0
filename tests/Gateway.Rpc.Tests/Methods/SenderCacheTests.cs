using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Members;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>Senders are recovered once per block. <see cref="DifferentialTests"/> compares their values.</summary>
public sealed class SenderCacheTests
{
    [Fact]
    public async Task Every_method_and_member_takes_the_sender_from_the_cache_of_its_own_block()
    {
        LoggedChain chain = LoggedChain.Make(30);
        ulong[] numbers = [.. chain.Blocks.Where(static b => b.Receipts.Length > 1).Select(static b => b.Facts.Number).Take(2)];
        await using LogHost host = new(chain, chain, splitAt: 31);
        await host.StartAsync(30);
        await using StreamHost gateway = await StreamHost.StartAsync(host.Rpc, chain);

        // Only the cache can attribute the second transaction to the sender of the first, which is a deposit.
        JsonNode deposit = (await CallAsync("eth_getTransactionByBlockNumberAndIndex", numbers[1], ",\"0x0\""))!;
        Assert.Null(TransactionJson.Read(JsonElement.Parse(deposit.ToJsonString()), out byte[] raw));
        Seed(host.Rpc.Services);
        Seed(gateway.Services);

        JsonNode[] records = await gateway.ReadAsync($"from={numbers[0]}&to={numbers[1]}&include=transactions,receipts");
        JsonNode?[] cached =
        [
            (await CallAsync("eth_getBlockReceipts", numbers[0]))![1],
            (await CallAsync("eth_getBlockByNumber", numbers[0], ",true"))!["transactions"]![1],
            await CallAsync("eth_getTransactionByBlockNumberAndIndex", numbers[0], ",\"0x1\""),
            records[0]["transactions"]![1],
            records[0]["receipts"]![1],
        ];
        Assert.All(cached, item => Assert.Equal((string?)deposit["from"], (string?)item!["from"]));
        Assert.NotEqual((string?)deposit["from"], (string?)records[^2]["receipts"]![1]!["from"]);

        Task<JsonNode?> CallAsync(string method, ulong number, string rest = "") =>
            host.Rpc.ResultAsync(Samples.ChainId, method, $"[\"0x{number:x}\"{rest}]");

        void Seed(IServiceProvider services)
        {
            (BlockInfo facts, _, Receipt[] receipts) = chain.Blocks[(int)numbers[0] - 1];
            BlockSenders senders = new(receipts.Length);
            Assert.True(TransactionView.TryRead(raw, out TransactionView transaction));
            Assert.NotNull(BlockSenders.Find(senders, transaction, index: 1));
            services.GetRequiredService<SenderCache>().Add(facts.Hash, senders);
        }
    }

    [Fact]
    public async Task Prefetcher_recovers_the_next_uncached_blocks_and_no_more_than_its_limit_at_a_time()
    {
        LoggedChain chain = LoggedChain.Make(30);
        var source = chain.Blocks.Where(static b => b.Receipts.Length > 1).Take(4).ToArray();
        ServedBlock[] blocks =
            [.. source.Select(static b => new ServedBlock(b.Facts.Id, b.Facts.ParentHash, b.Facts.Timestamp, b.Wire, null))];
        SenderCache cache = new(1 << 20);
        cache.Add(blocks[0].Block.Hash, new BlockSenders(0));
        using BlockThreads threads = new(static () => 1);
        using ManualResetEventSlim gate = new();
        Task<bool> busy = threads.RunAsync(() => gate.Wait(TestTime.Max, TestContext.Current.CancellationToken));

        Task prefetching = new SenderPrefetcher(cache, threads, static () => 2).PrefetchAsync(chain.Spec, blocks);
        gate.Set();
        await Task.WhenAll(busy, prefetching);

        Assert.Equal([true, true, true, false], blocks.Select(b => cache.Find(b.Block.Hash) is not null));

        // Only a cached sender can differ from that of the transaction which is passed.
        StoredPayloads.Read(chain.Spec, blocks[1], payload =>
        {
            Assert.True(TransactionView.TryRead(payload.Transactions[0], out TransactionView deposit));
            Assert.True(TransactionView.TryRead(payload.Transactions[1], out TransactionView signed));
            Assert.Equal(BlockSenders.Find(null, signed, 1), BlockSenders.Find(cache.Of(payload), deposit, 1));
            return true;
        });
    }
}
