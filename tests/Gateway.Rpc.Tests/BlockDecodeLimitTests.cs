using System.Reflection;
using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Serving;
using OpSync.Demo.Samples;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests;

/// <summary>A call needs one of a few slots to decode a block, and each caller has a limited share of them.</summary>
public sealed class BlockDecodeLimitTests
{
    private readonly SampleBlock _sample =
        new SampleChain(new SampleChainOptions { Profile = SampleProfile.Small }).Blocks(1).Single();

    private BlockId Id => _sample.Facts.Id;

    [Fact]
    public async Task Block_is_read_and_decoded_within_one_slot_acquisition()
    {
        using DecodeHarness world = new(places: 1);

        // Another caller queues for the slot while the block is being read.
        Task<IDisposable>? other = null;
        world.Reader.Read = () =>
        {
            other ??= world.Blocks.EnterAsync(world.CallOf(2)).AsTask();
            return Page();
        };
        BlockTransactions? block = await world.Blocks.ReadTransactionsAsync(
            world.CallOf(1), Id, new BlockTransactionsCache(1, 1));
        Assert.NotEmpty(block!.Transactions);
        (await other!).Dispose();
    }

    /// <summary>The calls of a batch search the same blocks for their transactions concurrently.</summary>
    [Fact]
    public async Task Block_searched_by_concurrent_calls_is_read_once()
    {
        using DecodeHarness world = new(places: 1);
        BlockTransactionsCache known = new(1, 1);
        int reads = 0;
        world.Reader.Read = () =>
        {
            reads++;
            return Page();
        };
        await Task.WhenAll(Enumerable.Range(0, 9).Select(
            _ => world.Blocks.ReadTransactionsAsync(world.CallOf(1), Id, known)));
        Assert.Equal(1, reads);
    }

    /// <summary>Blocks can be large, and there can be many calls.</summary>
    [Fact]
    public async Task Blocks_held_in_memory_by_concurrent_calls_never_outnumber_the_decode_slots()
    {
        const int places = 2;
        using DecodeHarness world = new(places);
        Lock counting = new();
        int held = 0, most = 0;
        world.Reader.Read = () =>
        {
            lock (counting) most = Math.Max(most, ++held);
            return Page();
        };
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => world.Blocks.WriteAsync(
            world.CallOf(1), new BlockSelector(Id.Number), (_, _) =>
            {
                lock (counting) held--;
            })));
        Assert.Equal(0, held);
        Assert.InRange(most, 1, places);
    }

    /// <summary>The sync status comes from the trusted source and uses the stored head only if it is newer.</summary>
    [Fact]
    public async Task With_all_decode_slots_taken_a_block_read_fails_as_busy_and_a_head_read_returns_null()
    {
        using DecodeHarness world = new(places: 1, timeout: TimeSpan.FromMilliseconds(1));
        world.Reader.Read = Page;
        using IDisposable taken = await world.Blocks.EnterAsync(world.CallOf(2));

        RpcException refusal = await Assert.ThrowsAsync<RpcException>(
            () => world.Blocks.InspectAsync(world.CallOf(1), new BlockSelector(Id.Number), static _ => true));
        Assert.Equal(RpcError.Busy("concurrent block reads"), refusal.Error);
        Assert.Null(await world.Blocks.ReadHeadAsync(world.CallOf(1)));
    }

    private BlockPage Page() =>
        new([new StoredPayload(Id, _sample.Facts.ParentHash, _sample.Facts.Timestamp, _sample.ToWire(), null)]);

    /// <summary>Block access over a fake store.</summary>
    private sealed class DecodeHarness : IDisposable
    {
        private readonly GatewaySettings _settings;
        private readonly CallerMetrics _metrics = new();

        public DecodeHarness(int places, TimeSpan? timeout = null)
        {
            _settings = Samples.Settings(limits: new RpcLimits
            {
                BlocksMax = places,
                CallerBlocksMax = places,
                QueueTimeout = timeout ?? TestTime.Max,
            });
            IGrainFactory grains = DispatchProxy.Create<IGrainFactory, Reader>();
            Reader = (Reader)grains;
            PayloadSource payloads = new(new GrainPayloadReader(grains), new Outages(TimeProvider.System), TimeProvider.System);
            Blocks = new BlockResolver(
                grains, payloads, null!, new OnDemandBlocks(grains, TimeProvider.System), null!,
                new ReloadableOptions<GatewaySettings>(_settings), TimeProvider.System, _metrics);
        }

        public BlockResolver Blocks { get; }

        public Reader Reader { get; }

        public RpcCall CallOf(int caller) => new(
            _settings.Chains[0], "eth_getTransactionByHash", default(JsonElement), null!, 0, new RpcCaller(
                new Caller(caller), _ => new(false), () => new(true), 1, TestContext.Current.CancellationToken));

        public void Dispose()
        {
            Blocks.Dispose();
            _metrics.Dispose();
        }
    }

    /// <summary>Stub grain factory whose block reader returns one block.</summary>
    private class Reader : DispatchProxy
    {
        public Func<BlockPage> Read { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(IBlockReaderGrain.Read)) return Task.FromResult(Read());
            if (targetMethod.Name == nameof(IBlockReaderGrain.GetHead)) return Task.FromResult<BlockId?>(Read().Blocks[0].Block);
            object grain = Create<IBlockReaderGrain, Reader>();
            ((Reader)grain).Read = Read;
            return grain;
        }
    }
}
