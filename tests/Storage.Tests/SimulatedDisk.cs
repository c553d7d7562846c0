using OpSync.Storage.Payloads;

namespace OpSync.Storage.Tests;

/// <summary>Watches each step by which a block store changes its real files, knows what of them is durable, and lets accidents
/// happen between two steps.</summary>
/// <remarks>A crash takes a picture of the files and fails all further steps. The next process begins with that picture, in a new
/// place. After a power cut the picture has what was synced, and any part of the rest.</remarks>
/// <param name="count">Hears of each accident.</param>
internal sealed class SimulatedDisk(string root, Random random, Action<string> count)
{
    private const int SectorBytes = 512;

    private static readonly string[] IndexNames = ["blocks.db", "blocks.db-wal"];

    // Pictures: the content of files, by their paths within the place.
    private Dictionary<string, byte[]> _durableIndex = [], _durablePayloads = [];
    private Dictionary<string, byte[]>? _crashed;
    private HashSet<string> _durableNames = [];
    private (DiskStep Step, int File, long LogBytes)? _begun;
    private int _place, _stepsLeft = -1;

    /// <summary>Directory of the files.</summary>
    public string Place => Path.Combine(root, $"live{_place}");

    /// <summary>True if a step was made to fail since <see cref="Arm"/>.</summary>
    public bool HasFailed { get; private set; }

    public bool HasCrashed => _crashed is not null;

    /// <summary>True if the store was closed last by a power cut.</summary>
    public bool WasPowerCut { get; private set; }

    private long LogBytes => new FileInfo(Path.Combine(Place, IndexNames[1])) is { Exists: true } log ? log.Length : 0;

    /// <summary>An accident may come soon: mostly within the few steps of an append, sometimes deep within a prune.</summary>
    public void Arm()
    {
        EndStep();
        (HasFailed, _stepsLeft) = (false, random.Next(3) > 0 ? -1 : random.Next(random.Next(2) == 0 ? 4 : 30));
    }

    public void Disarm() => _stepsLeft = -1;

    public void BeforeStep(DiskStep step, int file)
    {
        if (_stepsLeft-- == 0 && !HasCrashed)
        {
            count($"accident before {step}");
            int kind = random.Next(3);
            if (kind == 0) count("failure");
            else Crash(isPowerCut: kind == 1, isWithinStep: random.Next(2) == 0);
            HasFailed = true;
            EndStep();
            throw new IOException("The disk says no.");
        }

        if (HasCrashed) throw new IOException("The process is dead.");
        EndStep();
        _begun = (step, file, LogBytes);
    }

    /// <param name="isWithinStep">True if the last step has written, and not synced yet.</param>
    public void Crash(bool isPowerCut, bool isWithinStep = false)
    {
        count(isPowerCut ? "power cut" : "kill");
        WasPowerCut = isPowerCut;
        if (isWithinStep) _begun = null;
        EndStep();
        Dictionary<string, byte[]> index = Read(IndexNames), payloads = Read(PayloadNames());
        if (isPowerCut)
        {
            _durableIndex = index = random.Next(2) == 0 ? index : _durableIndex;

            // A file may be lost whose name was not synced, and one that was deleted may be back.
            _durablePayloads = payloads = payloads.Keys.Union(_durableNames).Order(StringComparer.Ordinal)
                .Where(n => (payloads.ContainsKey(n) && _durableNames.Contains(n)) || random.Next(2) == 0)
                .ToDictionary(static n => n, n => Tear(_durablePayloads.GetValueOrDefault(n, []), payloads.GetValueOrDefault(n)));
            _durableNames = [.. payloads.Keys];
        }

        _crashed = index.Concat(payloads).ToDictionary();
    }

    /// <summary>Lays out what the crash has left.</summary>
    public void Recover()
    {
        Directory.Delete(Place, recursive: true);
        _place++;
        Directory.CreateDirectory(Path.Combine(Place, PayloadFiles.DirectoryName));
        foreach ((string name, byte[] bytes) in _crashed!) File.WriteAllBytes(Path.Combine(Place, name), bytes);
        _crashed = null;
    }

    /// <summary>SQLite syncs a database when it closes it.</summary>
    public void IndexWasClosed()
    {
        EndStep();
        (_durableIndex, WasPowerCut) = (Read(IndexNames), false);
    }

    /// <summary>Notes what the last step has made durable. A call that has returned is within no step.</summary>
    public void EndStep()
    {
        switch (_begun)
        {
            case (DiskStep.Flush, int file, _):
                using (PayloadFiles files = new(PayloadFiles.DirectoryName))
                    _durablePayloads[files.PathOf(file)] = Read([files.PathOf(file)]).Values.Single();
                break;
            case (DiskStep.FlushNames, _, _): _durableNames = [.. PayloadNames()]; break;
            case (DiskStep.FlushLog, _, _):
            case (DiskStep.DurableCommit, _, _) when LogBytes != _begun.Value.LogBytes: _durableIndex = Read(IndexNames); break;
        }

        _begun = null;
    }

    /// <summary>What a power cut leaves of a file: the old or the new length, and of each sector the old or the new content.
    /// </summary>
    private byte[] Tear(byte[] durable, byte[]? written)
    {
        if (written is null || random.Next(3) == 0) return durable;
        if (random.Next(2) == 0) return written;
        byte[] torn = new byte[(random.Next(2) == 0 ? durable : written).Length];
        durable.AsSpan(0, Math.Min(durable.Length, torn.Length)).CopyTo(torn);
        for (int at = 0, end = Math.Min(written.Length, torn.Length); at < end; at += SectorBytes)
        {
            if (random.Next(2) == 0) written.AsSpan(at, Math.Min(SectorBytes, end - at)).CopyTo(torn.AsSpan(at));
        }

        return torn;
    }

    private IEnumerable<string> PayloadNames() =>
        Directory.EnumerateFiles(Place, "*.blocks", SearchOption.AllDirectories).Select(f => Path.GetRelativePath(Place, f));

    private Dictionary<string, byte[]> Read(IEnumerable<string> names) =>
        names.Where(n => File.Exists(Path.Combine(Place, n))).ToDictionary(static n => n, n =>
        {
            using FileStream file = new(
                Path.Combine(Place, n), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            return bytes;
        });
}
