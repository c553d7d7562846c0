using OpSync.Storage.Payloads;

namespace OpSync.Storage.Tests;

/// <summary>
/// Intercepts each step in which a block store changes its real files, tracks what is durable, and injects faults between steps.
/// </summary>
/// <remarks>
/// A crash snapshots the files and fails all further steps. The next process starts from that snapshot in a new directory. After
/// a power loss, the snapshot has what was synced and an arbitrary part of the rest.
/// </remarks>
/// <param name="count">Called for each injected fault.</param>
internal sealed class SimulatedDisk(string root, Random random, Action<string> count)
{
    private const int SectorBytes = 512;

    private static readonly string[] IndexNames = ["blocks.db", "blocks.db-wal"];

    // Snapshots: file contents by relative path.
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

    /// <summary>True if the store last stopped because of a power loss.</summary>
    public bool WasPowerCut { get; private set; }

    private long LogBytes => new FileInfo(Path.Combine(Place, IndexNames[1])) is { Exists: true } log ? log.Length : 0;

    /// <summary>Schedules a possible fault: usually within the few steps of an append, sometimes deep into a prune.</summary>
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

    /// <summary>Writes out the files that the crash left.</summary>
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

    /// <summary>Records what the last step made durable. Once a call has returned, no step is in progress.</summary>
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

    /// <summary>
    /// Returns a file as left by a power loss: the old or new length, and the old or new content of each sector.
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
