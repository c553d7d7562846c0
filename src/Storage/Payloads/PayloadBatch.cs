namespace OpSync.Storage.Payloads;

/// <summary>Batches payload reads. Payloads that are adjacent in a file are read with one system call.</summary>
internal sealed class PayloadBatch(PayloadFiles files)
{
    /// <summary>Maximum gap that is read through. The gap between adjacent payloads is the second record's prefix.</summary>
    private const int GapMax = 4_096;

    private readonly List<Memory<byte>> _targets = [];
    private byte[]? _gap;
    private int _file;
    private long _offset;
    private long _end;

    /// <summary>
    /// Adds a payload. Its bytes are available after <see cref="Read"/>, which is called here for the earlier payloads if they
    /// are not adjacent.
    /// </summary>
    public void Add(PayloadLocation location, Memory<byte> target)
    {
        long gap = location.Offset - _end;
        if (_targets.Count > 0 && (location.File != _file || gap is < 0 or > GapMax)) Read();
        if (_targets.Count == 0)
        {
            _file = location.File;
            _offset = location.Offset;
        }
        else if (gap > 0)
        {
            _targets.Add((_gap ??= new byte[GapMax]).AsMemory(0, (int)gap));
        }

        _targets.Add(target);
        _end = location.Offset + location.Length;
    }

    /// <summary>Reads all added payloads.</summary>
    /// <exception cref="PayloadGoneException">A file was deleted or is too short; the index has newer locations.</exception>
    public void Read()
    {
        if (_targets.Count > 0) files.Read(_file, _offset, _targets);
        _targets.Clear();
    }
}
