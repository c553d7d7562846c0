namespace OpSync.Fuzz.Kit;

/// <summary>A decoder's outcome for an input. Inputs with a new outcome are kept and mutated further.</summary>
/// <param name="Accepted">The input was valid.</param>
/// <param name="Code">The decoder's result code with a coarse measure of progress, from a small set of values.</param>
internal readonly record struct Verdict(bool Accepted, int Code)
{
    /// <summary>Creates an outcome that measures progress by a count, bucketed in powers of two.</summary>
    public static Verdict Of(bool accepted, int code, int count = 0) =>
        new(accepted, code << 8 | System.Numerics.BitOperations.Log2((uint)count + 1));
}
