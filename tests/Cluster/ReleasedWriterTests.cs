using System.Security.Cryptography;
using System.Text.Json.Nodes;
using OpSync.Cluster.Kit;
using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>The current build writes and prunes the heights that a silo of the last release is storing.</summary>
[Long]
public sealed class ReleasedWriterTests(ClusterFixture fixture)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Writers_of_both_versions_and_pruning_neither_deadlock_nor_stall_the_tip_nor_orphan_a_block()
    {
        const int count = 1_200, window = 200;
        ReleasedProgram program = await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease);
        SampleBlocks blocks = new(count);
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, peers: 3, silos: 1, program);
        PostgresBlockStore store = await deployment.OpenStoreAsync();
        string range = await deployment.PostAsync();

        // The range descends. Only the silo writes odd heights, so it cannot skip its groups.
        ulong tip = count + 10;
        int rounds = 0;
        for (int lowest = count; lowest > window; lowest = LowestRequested())
        {
            IEnumerable<int> heights = Enumerable.Range(lowest, window).Where(static n => n % 2 == 0 && n <= count);
            await store.AppendAsync([.. heights.Select(n => new AppendItem(blocks.ToStored((ulong)n), TrustRank.Caller))], Token);
            await store.AppendAsync([TipBlock(++tip)], Token);
            await store.PruneBelowAsync((ulong)Math.Min(lowest + (window / 2), count), Token);
            Assert.Equal(0, await deployment.SelectAsync("""
                SELECT (SELECT count(*) FROM opsync_blocks WHERE number NOT IN (SELECT number FROM opsync_canonical))
                  + (SELECT count(*) FROM opsync_canonical WHERE (number, hash) NOT IN (SELECT number, hash FROM opsync_blocks))
                """));
            rounds++;
        }

        deployment.Hurry();
        JsonNode done = await deployment.EndAsync(range);
        Assert.True("complete" == (string?)done["state"], await deployment.DescribeAsync(range));
        Assert.Equal(tip, (await store.GetHeadAsync(TrustRank.Signed, Token))?.Number);

        // Both versions retry after a deadlock, so only the server shows one. A session reports it at the latest when it ends.
        await deployment.Silos[0].KillAsync();
        Assert.Equal(
            0, await deployment.SelectAsync("SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()"));
        TestContext.Current.TestOutputHelper?.WriteLine($"{rounds} rounds");

        int LowestRequested() => (int)deployment.Asked().SelectMany(static a => a).Append((ulong)count).Min();
    }

    /// <summary>The store checks only the links.</summary>
    private static AppendItem TipBlock(ulong number) =>
        new(new StoredBlock(number, HashOf(number), HashOf(number - 1), number, new byte[100], null), TrustRank.Signed);

    private static Hash32 HashOf(ulong number) => new(SHA256.HashData(BitConverter.GetBytes(number)));
}
