using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Codec.OpStack;
using OpSync.Silo.Chains;
using OpSync.Silo.Storing;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>The stores of two chains in one silo are isolated from each other.</summary>
public sealed class StoreLanesTests : IAsyncLifetime
{
    private const ulong OtherId = 4_711;

    private readonly string _path = Directory.CreateTempSubdirectory("opsync-lanes-").FullName;
    private readonly ByteBudget _budget = new(64 << 20);
    private readonly List<DataDirectory> _directories = [];
    private readonly WriteFailureTracker _failures = new();
    private TestStore _broken = null!, _well = null!;
    private StoreWriter _writer = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        ChainSpec own = TestChain.Right.Spec;
        ChainSpec other = new(OtherId, own.Genesis, own.GenesisTime, own.L1Genesis, own.Forks, own.BlockTimes);
        (_broken, _well) = (Open(own), Open(other));
        StoreWriterOptions options = new() { RetryAfter = TimeSpan.FromMilliseconds(1), TriesMax = 3 };
        _writer = new StoreWriter(
            new ChainRegistry([new ServedChain(own, _broken), new ServedChain(other, _well)]), SilentGrains.Create(),
            Options.Create(options), _budget, new StoreWriterStats(), TimeProvider.System, NullLogger<StoreWriter>.Instance,
            _failures);
        await _writer.StartAsync(Token);
    }

    public async ValueTask DisposeAsync()
    {
        _broken.Release();
        (_broken.Full, _broken.Broken) = (null, null);
        await _writer.StopAsync(CancellationToken.None);
        _writer.Dispose();
        foreach (DataDirectory directory in _directories) await directory.DisposeAsync();
        Directory.Delete(_path, recursive: true);
    }

    [Theory]
    [InlineData("full")]
    [InlineData("slow")]
    [InlineData("broken")]
    public async Task Failing_store_does_not_block_other_chains(string failure)
    {
        if (failure == "full") _broken.Full = "The disk is full.";
        else if (failure == "slow") _broken.Hold();
        else _broken.Broken = "The payload file is gone.";
        Enqueue(TestChain.Id, 1);
        await SiloWorld.UntilAsync(() => Task.FromResult(_broken.AppendsTried > 0), "The writer does not begin.");
        Enqueue(OtherId, 1);
        await SiloWorld.UntilAsync(() => Task.FromResult(_well.Durable.Count == 1), "The other chain waits.");
        Assert.Empty(_broken.Durable);
    }

    [Fact]
    public async Task Failed_block_write_counts_toward_an_unstable_store()
    {
        _broken.Broken = "The payload file is gone.";

        Enqueue(TestChain.Id, 1);

        await SiloWorld.UntilAsync(() => Task.FromResult(_budget.Used == 0), "The write does not end.");
        Assert.Single(_failures.GetInterruptions(TimeProvider.System.GetElapsedTime(0)));
    }

    /// <summary>The sequencer keeps producing blocks while the disk is full.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task New_blocks_waiting_for_one_store_leave_memory_for_the_other_chain(bool isGossiped)
    {
        const int size = 1 << 20;
        _broken.Full = "The disk is full.";
        int taken = Enumerable.Range(1, 64).Count(n => TryHandOver((ulong)n));
        Assert.Equal(_budget.Capacity / 8 / size, taken);
        Enqueue(OtherId, 1);
        await SiloWorld.UntilAsync(() => Task.FromResult(_well.Durable.Count == 1), "The other chain waits.");

        _broken.Full = null;
        await SiloWorld.UntilAsync(() => Task.FromResult(TryHandOver(64)), "The chain does not get its room back.");

        bool TryHandOver(ulong number)
        {
            if (BudgetLease.TryTake(_budget, size, urgent: isGossiped) is not { } paid) return false;
            var facts = TestChain.Right[number];
            StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, new byte[size]);
            Action<AppendResult?>? done = isGossiped ? static _ => { } : null;
            if (_writer.TryEnqueue(new StoreJob(TestChain.Id, new AppendItem(block, TrustRank.Signed), null, paid, done)))
                return true;
            paid.Dispose();
            return false;
        }
    }

    [Fact]
    public void Uncommitted_blocks_of_11_chains_leave_memory_budget_for_a_block_of_the_12th()
    {
        const int size = 1 << 16, chains = 12;
        ChainSpec own = TestChain.Right.Spec;

        // The writer is not started, so nothing is committed.
        using StoreWriter writer = new(
            new ChainRegistry([.. Enumerable.Range(1, chains).Select(id => new ServedChain(
                new ChainSpec((ulong)id, own.Genesis, own.GenesisTime, own.L1Genesis, own.Forks, own.BlockTimes), _broken))]),
            SilentGrains.Create(), Options.Create(new StoreWriterOptions()), _budget, new StoreWriterStats(),
            TimeProvider.System, NullLogger<StoreWriter>.Instance);
        byte[] wire = new byte[size];
        for (int id = 1; id < chains; id++) Assert.InRange(Enumerable.Range(1, 200).Count(n => TryHandOver(id, n)), 1, 199);
        // Each chain may exceed its share by one block.
        Assert.InRange(_budget.Used, 0, (_budget.Capacity / 8) + (chains * size));
        Assert.True(TryHandOver(chains, 1));

        bool TryHandOver(int chainId, int number)
        {
            if (BudgetLease.TryTake(_budget, size, urgent: true) is not { } paid) return false;
            var facts = TestChain.Right[(ulong)number];
            AppendItem item = new(new StoredBlock(facts.Number, facts.Hash, facts.ParentHash, 0, wire), TrustRank.Signed);
            if (writer.TryEnqueue(new StoreJob((ulong)chainId, item, null, paid))) return true;
            paid.Dispose();
            return false;
        }
    }

    /// <summary>Their range fetches them again, and other blocks of the chain can be stored in the meantime.</summary>
    [Fact]
    public async Task Blocks_that_cannot_be_stored_release_their_memory()
    {
        _broken.Broken = "The payload file is gone.";
        Enqueue(TestChain.Id, 1);
        await SiloWorld.UntilAsync(() => Task.FromResult(_budget.Used == 0), "They were never released.");
        Assert.False(_writer.IsQueued(TestChain.Id, TestChain.Right.HashAt(1)));
        _broken.Broken = null;
        Enqueue(TestChain.Id, 1);
        await SiloWorld.UntilAsync(() => Task.FromResult(_broken.Durable.Count == 1), "The writer did not resume.");
    }

    private TestStore Open(ChainSpec chain)
    {
        DataDirectory directory = DataDirectory.OpenWriter(Path.Combine(_path, $"{chain.ChainId}"), ChainIdentity.Of(chain));
        _directories.Add(directory);
        return new TestStore(directory.Blocks);
    }

    private void Enqueue(ulong chainId, ulong number)
    {
        var facts = TestChain.Right[number];
        StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(number));
        BudgetLease paid = BudgetLease.TryTake(_budget, block.Wire.Length, urgent: false)!;
        Assert.True(_writer.TryEnqueue(new StoreJob(chainId, new AppendItem(block, TrustRank.Signed), null, paid)));
    }
}
