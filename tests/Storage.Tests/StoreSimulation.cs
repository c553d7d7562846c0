using OpSync.Storage.Payloads;
using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Tests;

/// <summary>
/// Applies random operations to one chain's files: appends, manual and rule-based pruning, backups and a full disk. Between any
/// two writes, including during startup, a call may fail, the process may be killed, or power may be lost. Tracks acknowledged
/// blocks and verifies the store against them.
/// </summary>
internal sealed class StoreSimulation : IDisposable
{
    private const int Heights = 400;

    /// <summary>Scaled down from real sizes: 64 MB files, 8 MB groups and a 150 MB reserve.</summary>
    private const long FileBytes = 40_000, GroupBytesMax = 21_000, Reserve = 110_000;

    private static readonly StoredBlock[] Blocks = MakeBlocks();

    private readonly Random _random;
    private readonly string _root;
    private readonly SimulatedDisk _disk;
    private readonly StorageOptions _options;
    private readonly SortedSet<ulong> _acknowledged = [];
    private readonly HashSet<ulong> _unsure = [];   // their append failed, so they may be present or reappear after a restart
    private BlockWriter? _writer;
    private PayloadFiles? _files;
    private (DirectorySnapshot Snapshot, ulong[] Blocks)? _backup;

    /// <param name="root">An empty directory.</param>
    public StoreSimulation(int seed, string root)
    {
        (_random, _root) = (new Random(seed), root);
        _disk = new SimulatedDisk(root, _random, Count);
        _options = new StorageOptions
        {
            PayloadFileBytes = FileBytes,
            ReserveBytes = Reserve,
            HashLevelLength = 50,
            MovesLog = false,
            MovesPayloads = false,
            BusyTimeout = TimeSpan.FromSeconds(5),
            BeforeStep = _disk.BeforeStep,
        };
        Directory.CreateDirectory(_disk.Place);
        BlockSchema.Definition.Create(Index, TestChain.Identity);
        Restart();
    }

    /// <summary>Event counts by type.</summary>
    public SortedDictionary<string, int> Events { get; } = [];

    private BlockWriter Writer => _writer!;

    private long Used => _files!.List().Sum(f => new FileInfo(_files.PathOf(f)).Length);

    private string Index => Path.Combine(_disk.Place, "blocks.db");

    public void Run(int steps)
    {
        for (int i = 0; i < 60; i++) Append();
        for (int i = 0; i < steps; i++) Risk(Step);
        Restart();
        Tidy();
        using (BlockReader reader = new(Index, _files!, _options))
            Require(reader.CheckIntegrity() is null, "the files contradict each other");
        EndBackup();
    }

    public void Dispose()
    {
        _backup?.Snapshot.Dispose();
        Close();
    }

    /// <summary>Runs an action with fault injection, which also applies to the restart after it.</summary>
    private void Risk(Action act)
    {
        _disk.Arm();
        try
        {
            act();
        }
        catch (IOException) when (_disk.HasFailed)
        {
            if (_writer is not null && !_disk.HasCrashed) FindUnsure();
        }

        if (_disk.HasCrashed)
        {
            EndBackup();
            Close();
            _disk.Recover();
        }

        if (_writer is null) Risk(Open);
        _disk.Disarm();
    }

    private void Step()
    {
        switch (_random.Next(16))
        {
            case 0: Prune("order", (ulong)_random.Next(Heights)); break;
            case 1: Keep(); break;
            case 2: BeginBackup(); break;
            case 3: EndBackup(); break;
            case 4: Fill(); break;
            case 5: _disk.Crash(isPowerCut: false); break;
            case 6 or 7: _disk.Crash(isPowerCut: true); break;
            case 8: Restart(); break;
            case 9: Prune("half a prune", (ulong)_random.Next(Heights), isWhole: false); break;
            default: Append(); break;
        }
    }

    /// <summary>Two ranges at a time: each file has blocks of both.</summary>
    private void Append()
    {
        int count = _random.Next(1, 4), low = _random.Next(Heights / 2), high = _random.Next(Heights / 2, Heights - count);
        AppendItem[] items =
        [
            .. Enumerable.Range(0, count).SelectMany<int, int>(i => low + i < Heights / 2 ? [low + i, high + i] : [high + i])
                .Distinct().Select(static n => new AppendItem(Blocks[n], TrustRank.Configured)),
        ];
        try
        {
            Writer.Append(items);
            foreach (AppendItem item in items) _acknowledged.Add(item.Block.Number);
            Count("append");
        }
        catch (StoreFullException) when (!_disk.HasFailed)
        {
            Count("full");
        }
        catch (IOException)
        {
            _unsure.UnionWith(items.Select(static i => i.Block.Number));
            throw;
        }
    }

    /// <summary>Other programs fill the disk, or empty it.</summary>
    private void Fill()
    {
        Count("disk");
        _options.PayloadBytesMax = _random.Next(3) == 0 ? 0 : Used + Reserve + _random.Next(100_000);
    }

    private void Prune(string what, ulong below, bool isWhole = true)
    {
        Count(what);
        ulong[] going = [.. _acknowledged.Where(n => n < below)];
        _acknowledged.ExceptWith(going);
        try
        {
            while (Writer.PruneBelow(below, 50).More)
            {
            }

            if (_disk.HasCrashed) throw new IOException("The process died where failures are not reported.");
        }
        catch (IOException)
        {
            _unsure.UnionWith(going);
            throw;
        }

        _disk.EndStep();
        if (isWhole) Tidy();
    }

    /// <summary>Prunes by size and checks that the configured amount remains.</summary>
    private void Keep()
    {
        long all = _acknowledged.Sum(static n => (long)Blocks[n].Wire.Length), keep = _random.NextInt64(all + 1);
        ulong cut;
        using (BlockReader reader = new(Index, _files!, _options)) cut = reader.FindCut(keep, default);
        ulong[] left = [.. _acknowledged.Where(n => n >= cut)];
        long bytes = left.Sum(static n => (long)Blocks[n].Wire.Length);
        Require(bytes <= keep, $"{bytes} bytes are left, and {keep} were to stay");
        if (_acknowledged.Where(n => n < cut).Order().LastOrDefault() is > 0 and var next)
            Require(bytes + Blocks[next].Wire.Length > keep, $"{next} goes, though {keep} bytes were to stay");
        Prune("keep", cut);
    }

    /// <summary>As the store does after a prune and at its start.</summary>
    private void Tidy()
    {
        try
        {
            for (int steps = 0; Writer.Compact(); steps++) Require(steps < 200, "moving does not end");
        }
        catch (StoreFullException) when (!_disk.HasFailed)
        {
            Count("no room to move");
        }

        if (_disk.HasFailed) return;   // a file that could not be deleted is deleted next time
        long used = Used;
        long needed = _acknowledged.Sum(static n => (long)Blocks[n].Wire.Length + PayloadRecord.PrefixSize(Blocks[n]));
        Require(used <= (2 * needed) + FileBytes + GroupBytesMax, $"{used} bytes are in use for {needed}");
    }

    private void BeginBackup()
    {
        if (_backup is not null) return;
        Count("backup");
        string scratch = Directory.CreateDirectory(Path.Combine(_root, "scratch")).FullName;
        _backup = (DirectorySnapshot.Take(new DataPaths(_disk.Place, []), scratch), [.. _acknowledged]);
    }

    /// <summary>The files are read long after the snapshot was taken.</summary>
    private void EndBackup()
    {
        if (_backup is not var (snapshot, blocks)) return;
        _backup = null;
        string copy = Path.Combine(_root, "copy");
        foreach (SnapshotFile file in snapshot.Files)
        {
            string path = Path.Combine(copy, file.Name);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            using Stream from = file.Read();
            using FileStream to = File.Create(path);
            from.CopyTo(to);
        }

        snapshot.Dispose();
        using (PayloadFiles files = new(Path.Combine(copy, PayloadFiles.DirectoryName)))
        {
            StorageOptions elsewhere = _options with { PayloadBytesMax = 0, BeforeStep = null };
            using (new BlockWriter(Path.Combine(copy, "blocks.db"), files, elsewhere))
            using (BlockReader reader = new(Path.Combine(copy, "blocks.db"), files, _options))
                Check(reader, blocks, "the backup");
        }

        Directory.Delete(copy, recursive: true);
    }

    private void Restart()
    {
        Count("restart");
        Close();
        _disk.IndexWasClosed();
        Open();
    }

    private void Close()
    {
        _writer?.Dispose();
        _files?.Dispose();
        (_writer, _files) = (null, null);
    }

    private void Open()
    {
        Close();
        _files = new PayloadFiles(Path.Combine(_disk.Place, PayloadFiles.DirectoryName));
        _writer = new BlockWriter(Index, _files, _options);
        _disk.EndStep();
        FindUnsure();
        if (_disk.WasPowerCut) _unsure.Clear();   // until then, truncated data may reappear
        using (BlockReader reader = new(Index, _files, _options))
        {
            Check(reader, _acknowledged, "the store");
            Require(reader.Count() == _acknowledged.Count, $"{reader.Count()} blocks are there, not {_acknowledged.Count}");
        }

        if (!_writer.IsCompacted) Tidy();
    }

    /// <summary>A block that a reader has seen counts as acknowledged, because it will not be fetched again.</summary>
    private void FindUnsure()
    {
        using BlockReader reader = new(Index, _files!, _options);
        _acknowledged.UnionWith(_unsure.Where(n => reader.Get(n, TrustRank.None) is not null));
    }

    private static void Check(BlockReader reader, IEnumerable<ulong> numbers, string where)
    {
        foreach (ulong number in numbers)
            Require(TestChain.Same(Blocks[number], reader.Get(number, TrustRank.Signed)), $"{where} lacks block {number}");
    }

    private static void Require(bool isSo, string otherwise)
    {
        if (!isSo) throw new InvalidOperationException(otherwise);
    }

    private void Count(string what) => Events[what] = Events.GetValueOrDefault(what) + 1;

    private static StoredBlock[] MakeBlocks()
    {
        TestChain chain = new(1);
        return [.. Enumerable.Range(0, Heights).Select(n => chain.Block((ulong)n) with { Header = new byte[300] })];
    }
}
