using System.Buffers;
using System.IO.Hashing;
using Microsoft.Win32.SafeHandles;
using OpSync.Storage.Schema;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Payloads;

/// <summary>Appends groups of blocks to the newest payload file. Lives on the writer thread.</summary>
/// <remarks>A group is synced before the index names it, and the index is not synced at all: after a power cut
/// <see cref="ReadFrom"/> tells what it lacks.</remarks>
/// <param name="files">Where they are.</param>
/// <param name="options">Limits.</param>
/// <param name="filesId">A number that the index has drawn for itself. Records are valid with it alone: what an index that was
/// deleted has left behind is not taken for blocks of the next one, which may be of another chain.</param>
internal sealed class PayloadWriter(PayloadFiles files, StorageOptions options, long filesId) : IDisposable
{
    /// <summary>Buffers of one system call. Linux takes 1,024.</summary>
    private const int BuffersMax = 512;

    /// <summary>Blocks of a group that may use most of the reserve: the newest ones of a chain come one by one, and nodes wait
    /// for
    /// them.</summary>
    private const int TipBlocksMax = 4;

    /// <summary>How much of the reserve they leave, and how much a move leaves. What they leave is enough to move a file of which
    /// half is wanted: so a prune can give space back on a full disk.</summary>
    public const int TipShare = 3, MoveShare = 16;

    /// <summary>What was written last stays in memory: nodes and peers ask for it soon.</summary>
    private const long CachedBytes = 64 << 20;

    private readonly long _fileBytes = DiskFull.FileLength(Path.GetDirectoryName(files.Directory)!, options.PayloadFileBytes);
    private readonly XxHash3 _hash = new(filesId);
    private readonly List<(StoredBlock Block, TrustRank Rank)> _group = [];
    private SafeFileHandle? _handle;
    private long _pending, _cachedFrom;
    private long _committed;   // the end of what the index has taken

    /// <summary>The file that grows; 0 before the first.</summary>
    public int File { get; private set; }

    /// <summary>Its length.</summary>
    public long End { get; private set; }

    /// <summary>Adds a block to the group, and says where it will lie. Its bytes must not change until <see cref="Write"/> or
    /// <see cref="Drop"/>.</summary>
    public PayloadLocation Add(StoredBlock block, TrustRank rank)
    {
        if (_group.Count == 0 && (File == 0 || End >= _fileBytes)) Begin();
        int prefix = PayloadRecord.PrefixSize(block);
        PayloadLocation location = new(File, End + _pending + prefix, block.Wire.Length);
        _group.Add((block, rank));
        _pending += prefix + block.Wire.Length;
        return location;
    }

    /// <summary>Bytes that a move may write.</summary>
    public long MoveBytesAvailable => AvailableBytes(MoveShare) ?? long.MaxValue;

    /// <summary>True if there is hardly any room for the blocks of ranges.</summary>
    public bool IsFull => AvailableBytes(1) < (options.PayloadBytesMax > 0 ? options.PayloadBytesMax / 20 : DiskFull.AvailableBytesMin(Root));

    private string Root => Path.GetDirectoryName(files.Directory)!;

    /// <summary>Makes the group durable. It counts once <see cref="Commit"/> was called.</summary>
    /// <param name="isMove">True for blocks that leave another file, which is then deleted.</param>
    /// <exception cref="StoreFullException">The disk is full; nothing was written.</exception>
    public void Write(bool isMove = false)
    {
        if (_group.Count == 0) return;
        byte[] prefixes = ArrayPool<byte>.Shared.Rent(_group.Sum(static g => PayloadRecord.PrefixSize(g.Block)));
        try
        {
            int part = isMove ? MoveShare : _group.Count <= TipBlocksMax ? TipShare : 1;
            if (AvailableBytes(part) < _pending)
                throw DiskFull.At(files.PathOf(File), "the disk is full but for what the service itself needs");
            _handle ??= Open();
            List<ReadOnlyMemory<byte>> buffers = new(BuffersMax);
            long at = End, written = End;
            int used = 0;
            for (int i = 0; i < _group.Count; i++)
            {
                (StoredBlock block, TrustRank rank) = _group[i];
                Memory<byte> prefix = prefixes.AsMemory(used, PayloadRecord.PrefixSize(block));
                PayloadRecord.WritePrefix(prefix.Span, block, rank, isLast: i == _group.Count - 1, File, at, _hash);
                used += prefix.Length;
                at += prefix.Length + block.Wire.Length;
                buffers.Add(prefix);
                buffers.Add(block.Wire);
                if (buffers.Count < BuffersMax && i < _group.Count - 1) continue;
                options.BeforeStep?.Invoke(DiskStep.Write, File);
                RandomAccess.Write(_handle, buffers, written);
                buffers.Clear();
                written = at;
            }

            if (RandomAccess.GetLength(_handle) > at) RandomAccess.SetLength(_handle, at);
            options.BeforeStep?.Invoke(DiskStep.Flush, File);
            DiskSync.Flush(_handle, files.PathOf(File));
            End = at;
            ClearGroup();
            if (End - _cachedFrom < 2 * CachedBytes) return;
            PageCache.Drop(_handle, _cachedFrom, End - CachedBytes - _cachedFrom);
            _cachedFrom = End - CachedBytes;
        }
        catch (IOException e) when (e is not StoreFullException)
        {
            // Nothing behind the end may look like a record later.
            if (_handle is { } handle) RandomAccess.SetLength(handle, End);
            if (DiskFull.Is(e, files.Directory)) throw DiskFull.At(files.PathOf(File), e.Message, e);
            throw;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(prefixes);
        }
    }

    /// <summary>The index has taken what was written.</summary>
    public void Commit() => _committed = End;

    /// <summary>Forgets the group. What the index did not take is written over by the next one. Until then it stays: a commit
    /// that failed at its very end may come to light after a crash.</summary>
    public void Drop()
    {
        ClearGroup();
        End = _committed;
    }

    /// <summary>Goes on in a new file, which is there when this returns.</summary>
    public void StartNewFile()
    {
        Begin();
        _handle = Open();
    }

    /// <summary>What was appended behind a place of the index, group by group. Then the writer goes on behind the last whole one:
    /// a group that a crash cut short is cut off.</summary>
    /// <param name="file">The newest file that the index names; 0 if it names none.</param>
    /// <param name="end">How far the index knows it.</param>
    /// <exception cref="DataDirectoryException">That file is missing or shorter: to go on would write over others.</exception>
    public IEnumerable<IReadOnlyList<PayloadEntry>> ReadFrom(int file, long end)
    {
        // The index may name a file that was never made, since there was no room for it.
        if (file > 0 && new FileInfo(files.PathOf(file)) is var latest && (latest.Exists ? latest.Length : 0) < end)
        {
            throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"{latest.FullName} {(latest.Exists ? "is too short" : "is missing")}, and blocks of this chain lie in it. "
                + "Put it back from where it went, or restore a backup. Without either, move the data directory away and fetch "
                + "its blocks again.");
        }

        (File, End) = (file, end);
        foreach (int next in files.List().Where(f => f >= file))
        {
            long completeEnd = next == file ? end : 0;
            if (new FileInfo(files.PathOf(next)).Length > completeEnd)
            {
                // A process that was killed may not have synced it, and the index is to name it.
                options.BeforeStep?.Invoke(DiskStep.Flush, next);
                DiskSync.Flush(files.PathOf(next));
            }

            List<PayloadEntry> group = [];
            foreach ((PayloadEntry entry, long after) in Scan(next, completeEnd))
            {
                group.Add(entry);
                if (!entry.IsLast) continue;
                completeEnd = after;
                (File, End) = (next, completeEnd);
                yield return group;
                group = [];
            }

            (File, End) = (next, completeEnd);
        }

        if (File == 0) yield break;
        _handle = Open();
        if (RandomAccess.GetLength(_handle) > End) RandomAccess.SetLength(_handle, End);
        _committed = End;
    }

    /// <summary>The records of a file from an offset on.</summary>
    public IEnumerable<(PayloadEntry Entry, long End)> Scan(int file, long offset) =>
        PayloadScan.Read(files.PathOf(file), file, offset, filesId);

    public void Dispose() => _handle?.Dispose();

    /// <summary>Bytes that are free but for a part of the reserve; null if the disk cannot be asked.</summary>
    private long? AvailableBytes(int part)
    {
        if (options.PayloadBytesMax == 0) return DiskFull.AvailableBytes(Root, options.ReserveBytes, part);
        long used = files.List().Sum(f => new FileInfo(files.PathOf(f)).Length);
        long reserve = options.ReserveBytes < options.PayloadBytesMax ? options.ReserveBytes : options.PayloadBytesMax / 20;
        return Math.Max(0, options.PayloadBytesMax - used - (reserve / part));
    }

    private void ClearGroup()
    {
        _group.Clear();
        _pending = 0;
    }

    private void Begin()
    {
        if (_handle is { } full) PageCache.Drop(full, _cachedFrom, length: 0);
        _handle?.Dispose();
        (_handle, File, End, _cachedFrom, _committed) = (null, File + 1, 0, 0, 0);
    }

    private SafeFileHandle Open()
    {
        options.BeforeStep?.Invoke(DiskStep.Create, File);
        DataDirectory.CreateDirectory(files.Directory);
        SafeFileHandle handle = System.IO.File.OpenHandle(
            files.PathOf(File), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        try
        {
            options.BeforeStep?.Invoke(DiskStep.FlushNames, File);
            DirectorySync.Flush(files.Directory);   // also if it was there: whoever made it may not have come so far
            return handle;
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }
}
