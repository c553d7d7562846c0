using System.Diagnostics;
using System.Globalization;
using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>
/// Acknowledged writes are durable, tested by killing the writer and by simulating the files left by a power loss.
/// </summary>
public sealed class CrashTests : IDisposable
{
    private const int ChainSeed = 1;
    private const ulong Top = 1_000_000;

    private readonly TempDirectory _temp = new();
    private readonly TestChain _chain = new(ChainSeed);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Long]
    [Fact]
    public async Task Writer_killed_at_random_moments_loses_nothing_it_acknowledged()
    {
        int kills = Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? 50 : 5;
        Random random = new(7);
        ulong lowest = Top + 1;   // every height from here to Top is acknowledged
        for (int kill = 0; kill < kills; kill++)
        {
            using Process writer = WriterProcess.Start(
                [_temp.Path, Text(ChainSeed), Text(kill), Top.ToString(CultureInfo.InvariantCulture), "0"]);
            Task<string> errors = writer.StandardError.ReadToEndAsync(Token);
            int acks = random.Next(1, 40);
            for (int i = 0; i < acks; i++)
            {
                string? line = await writer.StandardOutput.ReadLineAsync(Token);
                Assert.True(line is not null, line is null ? await errors : null);
                lowest = Math.Min(lowest, WriterProcess.ParseAck(line!)!.Value.First);
            }
            Thread.SpinWait(random.Next(2_000_000));   // kill at a moment unrelated to its output
            writer.Kill();

            // Acknowledgments printed before the signal also count.
            while (await writer.StandardOutput.ReadLineAsync(Token) is { } line)
            {
                if (WriterProcess.ParseAck(line) is { } ack) lowest = Math.Min(lowest, ack.First);
            }
            await writer.WaitForExitAsync(Token);

            await using DataDirectory directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
            await AssertIntactAsync(directory, lowest);
        }
    }

    /// <summary>
    /// Simulates a power loss: the payload file has what was synced, and the index has an arbitrary subset of its writes since
    /// its last sync.
    /// </summary>
    [Long]
    [Fact]
    public async Task Simulated_power_loss_with_torn_writes_loses_no_acknowledged_block()
    {
        const int groups = 40, checks = 3;
        Random random = new(11);
        string live = _temp["live"], torn = _temp["torn"];
        int logTorn = 0, copiesTorn = 0, groupsTorn = 0;
        await using DataDirectory directory = DataDirectory.OpenWriter(
            live, TestChain.Identity,
            new StorageOptions
            {
                CheckpointBytes = 1 << 30,
                LogBytesMax = 1 << 30,
                HashLevelLength = 50,
                MovesLog = false,
                PayloadFileBytes = 40_000,
            });
        using WalCheckpointer mover = new(Path.Combine(live, "blocks.db"), TimeSpan.Zero);
        Image synced = Image.Take(live), before = synced;
        ulong last = Top;
        for (int group = 0; group < groups; group++)
        {
            ulong acknowledged = last + 1, first = last - (ulong)random.Next(1, 40);
            await directory.Blocks.AppendAsync(_chain.Items(first, last), Token);
            Image after = Image.Take(live);
            last = first - 1;
            for (int trial = 0; trial < checks; trial++)
            {
                await AssertKeptAsync(after with { Log = TearLog(synced.Log, after.Log, random) }, first, first);
                logTorn++;

                // Power is lost while the payload file is being written, before the group reaches the index.
                if (group == 0) continue;
                Image early = new(
                    before.Blocks, TearLog(synced.Log, before.Log, random), TearLast(before.Payloads, after.Payloads, random));
                await AssertKeptAsync(early, acknowledged, first);
                groupsTorn++;
            }

            before = after;
            if (random.Next(3) > 0) continue;

            // The log is synced, then copied into the database.
            mover.Checkpoint();
            synced = Image.Take(live);
            await AssertKeptAsync(synced with { Blocks = Tear(after.Blocks, synced.Blocks, random) }, first, first);
            copiesTorn++;
            before = synced;
        }

        Assert.True(logTorn > 50 && groupsTorn > 50 && copiesTorn > 5, $"{logTorn}, {groupsTorn}, {copiesTorn}");

        async Task AssertKeptAsync(Image image, ulong lowest, ulong lowestPossible)
        {
            image.Restore(torn, live);
            await using DataDirectory restored = DataDirectory.OpenWriter(torn, TestChain.Identity);
            await AssertIntactAsync(restored, lowest, lowestPossible);
        }
    }

    /// <summary>A crash after a payload is moved but before the index is updated.</summary>
    [Long]
    [Fact]
    public async Task Interrupted_move_of_old_payloads_loses_nothing_and_resumes()
    {
        const ulong first = Top - 1_499;   // a few steps
        StorageOptions options = new() { MovesPayloads = false };
        string live = _temp["live"], torn = _temp["torn"];
        OldStore.Make(live, 2, _chain.Items(first, Top), []);
        await using DataDirectory directory = DataDirectory.OpenWriter(live, TestChain.Identity, options);
        Image before = Image.Take(live);
        while (await directory.Blocks.CompactOnceAsync(Token))
        {
            Image after = Image.Take(live);
            (before with { Payloads = after.Payloads }).Restore(torn, live);
            await using (DataDirectory restored = DataDirectory.OpenWriter(torn, TestChain.Identity, options))
            {
                await AssertIntactAsync(restored, first, first);
                await restored.Blocks.CompactAsync(Token);
                await AssertIntactAsync(restored, first, first);
            }

            before = after;
        }

        await AssertIntactAsync(directory, first, first);
    }

    /// <summary>Tears the one payload file that has grown or is new.</summary>
    private static Dictionary<string,
        byte[]> TearLast(Dictionary<string, byte[]> before, Dictionary<string, byte[]> after, Random random)
    {
        string newest = after.Keys.Max(StringComparer.Ordinal)!;
        return new(after) { [newest] = Tear(before.GetValueOrDefault(newest, []), after[newest], random) };
    }

    /// <summary>
    /// SQLite syncs the header of a restarted log before writing anything after it, because an old header would make the remains
    /// of the old log valid again.
    /// </summary>
    private static byte[] TearLog(byte[] before, byte[] after, Random random)
    {
        const int header = 32;
        byte[] torn = Tear(before, after, random);
        after.AsSpan(0, Math.Min(header, torn.Length)).CopyTo(torn);
        return torn;
    }

    /// <summary>
    /// Returns a file as left by a subset of the writes between two syncs: each sector is old or new, and appended data may be
    /// short, zeroed or garbage.
    /// </summary>
    private static byte[] Tear(byte[] before, byte[] after, Random random)
    {
        const int sector = 512;
        byte[] torn = after.ToArray();
        int share = random.Next(101);   // percent of the sectors that are lost
        for (int at = 0; at < torn.Length; at += sector)
        {
            if (random.Next(100) >= share) continue;
            Span<byte> target = torn.AsSpan(at, Math.Min(sector, torn.Length - at));
            int old = Math.Clamp(before.Length - at, 0, target.Length);
            before.AsSpan(Math.Min(at, before.Length), old).CopyTo(target);
            if (random.Next(2) == 0) target[old..].Clear();
            else random.NextBytes(target[old..]);
        }
        return after.Length <= before.Length ? torn : torn[..random.Next(before.Length, after.Length + 1)];
    }

    /// <summary>
    /// Asserts that everything from <paramref name="lowest"/> to the top is present and correct. The only extra blocks allowed
    /// are a complete in-flight group, down to <paramref name="lowestPossible"/>.
    /// </summary>
    private async Task AssertIntactAsync(DataDirectory directory, ulong lowest, ulong? lowestPossible = null)
    {
        StoreProbe probe = new(directory.Blocks);
        Assert.Null(await directory.Blocks.CheckIntegrityAsync(Token));
        IReadOnlyList<BlockRun> islands = await directory.Blocks.GetRunsAsync(
            new BlockRange(0, Top + 10), TrustRank.Caller, Token);
        BlockRun island = Assert.Single(islands);
        Assert.Equal(Top, island.Range.Last);
        if (lowestPossible is { } possible) Assert.Contains(island.Range.First, (ulong[])[lowest, possible]);
        else Assert.InRange(island.Range.First, 0ul, lowest);
        Assert.Equal((long)island.Range.Count, await directory.Blocks.CountAsync(Token));
        await probe.AssertEqualAsync(_chain, island.Range, Token);
    }

    private static string Text(int value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>The files that hold the blocks. SQLite's shared-memory index does not survive a power loss.</summary>
    private sealed record Image(byte[] Blocks, byte[] Log, Dictionary<string, byte[]> Payloads)
    {
        public static Image Take(string directory) => new(
            Read(directory, "blocks.db"), Read(directory, "blocks.db-wal"),
            Directory.Exists(Path.Combine(directory, "payloads"))
                ? Directory.GetFiles(Path.Combine(directory, "payloads")).ToDictionary(p => Path.GetFileName(p),
                    p => Read(directory, p))
                : []);

        public void Restore(string directory, string original)
        {
            if (Directory.Exists(directory)) Directory.Delete(directory, recursive: true);
            Directory.CreateDirectory(Path.Combine(directory, "payloads"));
            File.Copy(Path.Combine(original, "state.db"), Path.Combine(directory, "state.db"));
            File.WriteAllBytes(Path.Combine(directory, "blocks.db"), Blocks);
            File.WriteAllBytes(Path.Combine(directory, "blocks.db-wal"), Log);
            foreach ((string name, byte[] bytes) in Payloads) File.WriteAllBytes(Path.Combine(directory, "payloads", name),
                bytes);
        }

        private static byte[] Read(string directory, string name)
        {
            using FileStream file = new(Path.Combine(directory, name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            return bytes;
        }
    }

    /// <summary>Compares stored blocks with the chain, by range and by hash.</summary>
    private sealed class StoreProbe(IBlockStore store)
    {
        public async Task AssertEqualAsync(TestChain chain, BlockRange range, CancellationToken token)
        {
            for (ulong next = range.First; next <= range.Last;)
            {
                IReadOnlyList<StoredBlock> page = await store.ReadAsync(
                    new BlockRange(next, range.Last), TrustRank.None, 256, long.MaxValue, token);
                Assert.NotEmpty(page);
                foreach (StoredBlock block in page)
                {
                    Assert.True(TestChain.Same(chain.Block(next++), block), $"block {block.Number} is wrong");
                }
            }
            foreach (ulong number in (ulong[])[range.First, (range.First + range.Last) / 2, range.Last])
            {
                Assert.True(TestChain.Same(chain.Block(number), await store.GetAsync(chain.Hash(number), token)));
            }
        }
    }
}
