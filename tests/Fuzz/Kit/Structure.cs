namespace OpSync.Fuzz.Kit;

/// <summary>A target's description of one input, for the mutators. Cleared and reused for each input.</summary>
internal sealed class Structure
{
    private const int EntriesMax = 512;

    private readonly List<int> _cuts = [];
    private readonly List<NumberField> _numbers = [];

    /// <summary>Boundaries of parts, ascending.</summary>
    public IReadOnlyList<int> Cuts => _cuts;

    /// <summary>Numbers in the input.</summary>
    public IReadOnlyList<NumberField> Numbers => _numbers;

    public void Clear()
    {
        _cuts.Clear();
        _numbers.Clear();
    }

    /// <summary>
    /// Marks a part boundary. Must be called in ascending order. Duplicates and entries over the limit are dropped.
    /// </summary>
    public void Cut(int at)
    {
        if (_cuts.Count < EntriesMax && (_cuts.Count == 0 || at > _cuts[^1])) _cuts.Add(at);
    }

    public void Number(int at, int size, NumberForm form)
    {
        if (_numbers.Count < EntriesMax) _numbers.Add(new NumberField(at, size, form));
    }
}

/// <summary>How a number is encoded.</summary>
internal enum NumberForm
{
    LittleEndian,
    BigEndian,
    Varint,
}

/// <summary>A number in an input: a length, an offset, a count, a type.</summary>
internal readonly record struct NumberField(int At, int Size, NumberForm Form);
