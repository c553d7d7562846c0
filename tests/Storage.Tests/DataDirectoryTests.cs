using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

public sealed class DataDirectoryTests : IDisposable
{
    private static readonly ChainIdentity OtherId = TestChain.Identity with { ChainId = 902 };
    private static readonly ChainIdentity OtherGenesis = TestChain.Identity with { GenesisHash = default };

    private readonly TempDirectory _temp = new();
    private readonly TestChain _chain = new(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Writer_creates_missing_directories_and_reopens_with_the_stored_chain_if_none_is_given()
    {
        string path = _temp["a/b/c"];
        await using (DataDirectory made = DataDirectory.OpenWriter(path, TestChain.Identity))
        {
            Assert.Equal((path, TestChain.Identity, false), (made.Path, made.Chain, made.IsReadOnly));
        }
        await using DataDirectory again = DataDirectory.OpenWriter(path + "/", chain: null);
        Assert.Equal((path, TestChain.Identity), (again.Path, again.Chain));
    }

    [Fact]
    public async Task Chain_id_above_int64_max_and_an_all_ones_genesis_hash_survive_reopening()
    {
        ChainIdentity identity = new(ulong.MaxValue, Hash32.Parse(new string('f', 64)));
        await DataDirectory.OpenWriter(_temp.Path, identity).DisposeAsync();
        await using DataDirectory reader = DataDirectory.OpenReader(_temp.Path, identity);
        Assert.Equal(identity, reader.Chain);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Directory_of_another_chain_is_rejected_and_unchanged(bool killed)
    {
        await MakeAsync(killed);
        foreach (ChainIdentity other in (ChainIdentity[])[OtherId, OtherGenesis])
        {
            DataDirectoryException writer =
                Refused(() => DataDirectory.OpenWriter(_temp.Path, other), DataDirectoryReason.OtherChain, killed);
            Assert.Contains("901", writer.Message, StringComparison.Ordinal);
            Refused(() => DataDirectory.OpenReader(_temp.Path, other), DataDirectoryReason.OtherChain, killed);
        }
        await using DataDirectory right = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
        Assert.Equal(3, await right.Blocks.CountAsync(Token));
    }

    [Theory]
    [InlineData("blocks.db")]
    [InlineData("state.db")]
    [InlineData("trie.db")]
    public async Task Directory_with_a_newer_schema_is_rejected_and_unchanged(string file)
    {
        await MakeAsync();
        Alter(file, "PRAGMA user_version = 99");
        DataDirectoryException e =
            Refused(() => DataDirectory.OpenWriter(_temp.Path, TestChain.Identity), DataDirectoryReason.NewerSchema);
        Assert.Contains("99", e.Message, StringComparison.Ordinal);
        if (file == "blocks.db") Refused(() => DataDirectory.OpenReader(_temp.Path), DataDirectoryReason.NewerSchema);
    }

    [Theory]
    [InlineData("")]
    [InlineData(
        "this is no database, whatever its name says; it is long enough to have a header, though, to be read as one.....")]
    public async Task Directory_whose_blocks_db_is_empty_or_not_a_database_is_rejected_and_unchanged(string content)
    {
        await MakeAsync();
        File.WriteAllText(_temp["blocks.db"], content);
        Refused(() => DataDirectory.OpenWriter(_temp.Path, TestChain.Identity), DataDirectoryReason.Damaged);
        Refused(() => DataDirectory.OpenReader(_temp.Path), DataDirectoryReason.Damaged);
    }

    [Fact]
    public async Task Payload_files_are_retained_if_blocks_db_is_missing()
    {
        await MakeAsync();
        byte[] stored = await File.ReadAllBytesAsync(_temp["payloads/000001.blocks"], Token);
        File.Delete(_temp["blocks.db"]);
        Directory.CreateDirectory(_temp["payloads.orphaned-1"]);

        await using DataDirectory opened = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);

        Assert.Equal(stored, await File.ReadAllBytesAsync(_temp["payloads.orphaned-2/000001.blocks"], Token));
        Assert.Contains("payloads.orphaned-2", opened.Notice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Corruption_that_only_a_write_finds_is_the_problem_of_the_store_until_a_write_succeeds()
    {
        await MakeAsync();
        byte[] content = await File.ReadAllBytesAsync(_temp["blocks.db"], Token);
        using (Database database = Database.OpenUntouched(_temp["blocks.db"]))
        {
            int size = (int)database.Scalar("PRAGMA page_size");
            int page = (int)database.Scalar("SELECT rootpage FROM sqlite_master WHERE name = 'headers'");
            content.AsSpan((page - 1) * size, size).Fill((byte)'x');
        }

        await File.WriteAllBytesAsync(_temp["blocks.db"], content, Token);
        await using DataDirectory opened = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);

        await Assert.ThrowsAsync<SqliteStoreException>(() => AppendAsync(header: [1]));
        StoreUsage usage = await opened.Blocks.GetUsageAsync(Token);
        Assert.Contains($"{_temp.Path} is damaged", usage.Problem, StringComparison.Ordinal);
        Assert.True(usage.IsReadOnly);

        await AppendAsync(header: null);
        Assert.False((await opened.Blocks.GetUsageAsync(Token)).IsReadOnly);

        Task AppendAsync(byte[]? header) => opened.Blocks
            .AppendAsync([new AppendItem(_chain.Block(10) with { Header = header }, TrustRank.Signed)], Token).AsTask();
    }

    [Fact]
    public async Task Corrupt_trie_file_fails_the_writer_with_the_file_name_and_blocks_stay_readable()
    {
        await MakeAsync();
        File.WriteAllText(_temp["trie.db"], new string('x', 200));
        DataDirectoryException e = Refused(
            () => DataDirectory.OpenWriter(_temp.Path, TestChain.Identity), DataDirectoryReason.Damaged);
        Assert.Contains("trie.db", e.Message, StringComparison.Ordinal);
        Assert.Contains("the blocks do not need it", e.Message, StringComparison.Ordinal);
        await using DataDirectory reader = DataDirectory.OpenReader(_temp.Path);
        Assert.Equal(3, await reader.Blocks.CountAsync(Token));
    }

    [Theory]
    [InlineData("state.db")]
    [InlineData("trie.db")]
    public async Task Directory_with_a_file_of_another_chain_is_rejected_and_unchanged(string file)
    {
        string other = _temp["other"];
        await using (DataDirectory made = DataDirectory.OpenWriter(other, OtherId)) made.OpenTrie(TestTrie.Below);
        await MakeAsync();
        File.Copy(Path.Combine(other, file), _temp[file], overwrite: true);
        Refused(() => DataDirectory.OpenWriter(_temp.Path, TestChain.Identity), DataDirectoryReason.OtherChain);
    }

    [Fact]
    public void Missing_or_empty_directory_is_rejected_by_a_reader_and_by_a_writer_without_a_chain()
    {
        Refused(() => DataDirectory.OpenReader(_temp.Path), DataDirectoryReason.NotFound);
        Refused(() => DataDirectory.OpenWriter(_temp.Path, chain: null), DataDirectoryReason.NotFound);
        string absent = _temp["absent"];
        Refused(() => DataDirectory.OpenReader(absent, TestChain.Identity), DataDirectoryReason.NotFound);
        Refused(() => DataDirectory.OpenWriter(absent, chain: null), DataDirectoryReason.NotFound);
    }

    [Fact]
    public void Path_that_is_a_file_is_rejected_and_unchanged()
    {
        string file = _temp["file"];
        File.WriteAllText(file, "content");
        Refused(() => DataDirectory.OpenWriter(file, TestChain.Identity), DataDirectoryReason.AccessDenied);
        Refused(() => DataDirectory.OpenReader(file), DataDirectoryReason.NotFound);
    }

    [Fact]
    public async Task Second_writer_is_rejected_naming_the_lock_holder_and_changes_nothing()
    {
        await using (DataDirectory first = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity))
        {
            await first.Blocks.AppendAsync(_chain.Items(1, 3), Token);
            foreach (ChainIdentity? chain in (ChainIdentity?[])[TestChain.Identity, OtherId, null])
            {
                DataDirectoryException e = Refused(() => DataDirectory.OpenWriter(_temp.Path, chain), DataDirectoryReason.InUse);
                Assert.Contains($"process {Environment.ProcessId}", e.Message, StringComparison.Ordinal);
            }
        }
        await DataDirectory.OpenWriter(_temp.Path, TestChain.Identity).DisposeAsync();
    }

    [Fact]
    public async Task Second_writer_in_another_process_is_rejected()
    {
        await using DataDirectory first = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
        WriterProcess.Outcome outcome = await WriterProcess.RunAsync([_temp.Path, "1", "1", "1000", "1"], Token);
        Assert.NotEqual(0, outcome.ExitCode);
        Assert.Contains($"in use by another writer (process {Environment.ProcessId})", outcome.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_reader_sees_each_commit()
    {
        await using DataDirectory writer = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
        await using DataDirectory reader = DataDirectory.OpenReader(_temp.Path, TestChain.Identity);
        Assert.True(reader.IsReadOnly);
        Assert.Throws<InvalidOperationException>(() => reader.State);
        for (ulong n = 1; n < 20; n++)
        {
            await writer.Blocks.AppendAsync([_chain.Item(n)], Token);
            Assert.True(TestChain.Same(_chain.Block(n), await reader.Blocks.GetAsync(n, TrustRank.None, Token)));
        }
        await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await reader.Blocks.AppendAsync([_chain.Item(30)], Token));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await reader.Blocks.PruneBelowAsync(30, Token));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Reader_without_a_writer_reads_and_the_next_writer_works(bool killed)
    {
        await MakeAsync(killed);
        await using (DataDirectory reader = DataDirectory.OpenReader(_temp.Path))
        {
            Assert.Equal(3, await reader.Blocks.CountAsync(Token));
            await using DataDirectory writer = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
            await writer.Blocks.AppendAsync(_chain.Items(4, 5), Token);
            Assert.Equal(5, await reader.Blocks.CountAsync(Token));
        }
        await using DataDirectory last = DataDirectory.OpenReader(_temp.Path);
        IReadOnlyList<BlockRun> islands = await last.Blocks.GetRunsAsync(new BlockRange(0, 100), TrustRank.Caller, Token);
        Assert.Equal(new BlockRange(1, 5), Assert.Single(islands).Range);
    }

    /// <summary>
    /// As in a snapshot or for a read-only user. The latest commits may exist only in the log, so it is never skipped.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Reader_opens_a_read_only_mount_unless_a_crash_left_a_wal_file(bool killed)
    {
        Skip.UnlessLinux();
        Skip.Unless(Environment.UserName == "root", "Needs root, to mount a directory read-only.");
        await MakeAsync(killed);
        using TempDirectory view = new();
        Skip.Unless(await RunAsync("mount", "-o", "bind,ro", _temp.Path, view.Path), "A directory cannot be mounted here.");
        try
        {
            if (killed)
            {
                DataDirectoryException e = Assert.Throws<DataDirectoryException>(() => DataDirectory.OpenReader(view.Path));
                Assert.Equal(DataDirectoryReason.AccessDenied, e.Reason);
                return;
            }

            await using DataDirectory reader = DataDirectory.OpenReader(view.Path);
            Assert.Equal(3, await reader.Blocks.CountAsync(Token));
            Assert.True(TestChain.Same(_chain.Block(2), await reader.Blocks.GetAsync(2, TrustRank.None, Token)));
            Assert.Empty(await reader.OpenTrie(TestTrie.Below).GetRootsAsync(Token));
        }
        finally
        {
            await RunAsync("umount", "--lazy", view.Path);
        }

        static async Task<bool> RunAsync(string program, params string[] arguments) =>
            (await Process.RunAsync(program, arguments, cancellationToken: CancellationToken.None)).ExitCode == 0;
    }

    [Fact]
    public async Task Writer_discards_leftovers_of_an_interrupted_creation_and_creates_an_empty_store()
    {
        File.WriteAllText(_temp["blocks.db.new"], "half");
        File.WriteAllText(_temp["blocks.db.new-journal"], "half");
        await using DataDirectory directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
        Assert.Equal(0, await directory.Blocks.CountAsync(Token));
        Assert.False(File.Exists(_temp["blocks.db.new"]));
    }

    /// <summary>
    /// Creates three blocks and a trie store. <paramref name="killed"/> leaves the files as a crashed process would, including
    /// its log.
    /// </summary>
    private async Task MakeAsync(bool killed = false)
    {
        string made = killed ? Directory.CreateTempSubdirectory("opsync-storage-").FullName : _temp.Path;
        await using (DataDirectory directory = DataDirectory.OpenWriter(made, TestChain.Identity))
        {
            await directory.Blocks.AppendAsync(_chain.Items(1, 3), Token);
            directory.OpenTrie(TestTrie.Below);
            if (!killed) return;
            foreach (string file in Directory.GetFiles(made, "*", SearchOption.AllDirectories)
                .Where(f => !f.EndsWith("-shm", StringComparison.Ordinal)))
            {
                string copy = _temp[Path.GetRelativePath(made, file)];
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                if (Path.GetFileName(file) == "opsync.lock") File.WriteAllBytes(copy, []);
                else File.Copy(file, copy);
            }
        }
        Directory.Delete(made, recursive: true);
    }

    private void Alter(string file, string sql)
    {
        using Database database = Database.OpenWriter(_temp[file], TimeSpan.Zero);
        database.Execute(sql);
    }

    /// <summary>
    /// Asserts that opening fails for the given reason and leaves the directory and every file's content and timestamp unchanged.
    /// </summary>
    /// <param name="open">The attempt to open.</param>
    /// <param name="reason">The expected reason.</param>
    /// <param name="sharedIndexMayAppear">
    /// After a crash, SQLite must rebuild the shared index (-shm) to read the log at all. It is scratch space that holds no data.
    /// </param>
    private DataDirectoryException Refused(
        Func<DataDirectory> open, DataDirectoryReason reason, bool sharedIndexMayAppear = false)
    {
        Dictionary<string, (long, DateTime, string)> before = Snapshot(sharedIndexMayAppear);
        DataDirectoryException e = Assert.Throws<DataDirectoryException>(() => open());
        Assert.Equal(reason, e.Reason);
        Assert.Equal(before, Snapshot(sharedIndexMayAppear));
        return e;
    }

    private Dictionary<string, (long, DateTime, string)> Snapshot(bool withoutSharedIndex)
    {
        Dictionary<string, (long, DateTime, string)> entries = [];
        foreach (FileSystemInfo entry in new DirectoryInfo(_temp.Path).EnumerateFileSystemInfos("*", SearchOption.AllDirectories))
        {
            if (withoutSharedIndex && entry.Name.EndsWith("-shm", StringComparison.Ordinal)) continue;
            using FileStream? file = entry is FileInfo && entry.Name != "opsync.lock"
                ? new FileStream(entry.FullName, FileMode.Open, FileAccess.Read, FileShare.ReadWrite)
                : null;
            string digest = file is null ? "" : Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(file));
            entries[entry.FullName] = ((entry as FileInfo)?.Length ?? 0, entry.LastWriteTimeUtc, digest);
        }
        if (!withoutSharedIndex) entries[_temp.Path] = (0, Directory.GetLastWriteTimeUtc(_temp.Path), "");
        return entries;
    }
}
