namespace OpSync.Storage.Payloads;

/// <summary>Payloads that are read together. Those that lie one behind the other in a file take one system call.</summary>
internal sealed class PayloadBatch(PayloadFiles files)
{
    /// <summary>What lies between two payloads is the beginning of the second one's record. A larger gap is not read.</summary>
    private const int GapMax = 4_096;

    private readonly List<Memory<byte>> _targets = [];
    private byte[]? _gap;
    private int _file;
    private long _offset, _end;

    /// <summary>Adds a payload. Its bytes are there after <see cref="Read"/>, which this calls for those before if they lie
    /// elsewhere.</summary>
    public void Add(PayloadLocation location, Memory<byte> target)
    {
        long gap = location.Offset - _end;
        if (_targets.Count > 0 && (location.File != _file || gap is < 0 or > GapMax)) Read();
        if (_targets.Count == 0) (_file, _offset) = (location.File, location.Offset);
        else if (gap > 0) _targets.Add((_gap ??= new byte[GapMax]).AsMemory(0, (int)gap));
        _targets.Add(target);
        _end = location.Offset + location.Length;
    }

    /// <summary>Reads all that was added.</summary>
    /// <exception cref="PayloadGoneException">A file was deleted, or is shorter: the index knows newer places.</exception>
    public void Read()
    {
        if (_targets.Count > 0) files.Read(_file, _offset, _targets);
        _targets.Clear();
    }
}
