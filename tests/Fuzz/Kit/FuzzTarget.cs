namespace OpSync.Fuzz.Kit;

/// <summary>A decoder under test, with a grammar for its input and an oracle for the expected result.</summary>
/// <remarks>Not thread-safe. A run depends only on its input, so that inputs can be replayed.</remarks>
internal abstract class FuzzTarget
{
    /// <summary>Short name, for messages and as the seed of the target's random numbers.</summary>
    public abstract string Name { get; }

    /// <summary>Maximum input size in bytes. Longer mutations are truncated.</summary>
    public virtual int SizeMax => 16_384;

    /// <summary>Relative cost of one run. The iteration count of a short run is divided by it.</summary>
    public virtual int Cost => 1;

    /// <summary>
    /// Minimum number of distinct outcomes that a short run must reach. Fewer means that the grammar no longer exercises the
    /// decoder.
    /// </summary>
    public virtual int VerdictsMin => 4;

    /// <summary>Tokens that are meaningful in the format.</summary>
    public virtual IReadOnlyList<byte[]> Dictionary => [];

    /// <summary>Writes a valid input.</summary>
    public abstract byte[] Generate(Random random);

    /// <summary>Marks the parts and numeric fields of an input, as far as they are identifiable after mutation.</summary>
    public virtual void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
    }

    /// <summary>
    /// Applies a format-aware mutation, such as one that fixes a checksum afterward. Returns null if the input does not allow it.
    /// </summary>
    public virtual byte[]? MutateDeeply(Random random, byte[] input) => null;

    /// <summary>Runs the decoder on the input and checks the result.</summary>
    /// <exception cref="FuzzFailure">The decoder and the oracle disagree, or a limit was exceeded.</exception>
    public abstract Verdict Run(byte[] input);
}
