namespace OpSync.Fuzz.Kit;

/// <summary>A decoder violated an invariant.</summary>
/// <param name="kind">The violated rule, which stays the same while an input is shrunk.</param>
/// <param name="detail">What was observed.</param>
internal sealed class FuzzFailure(string kind, string detail = "") : Exception($"{kind} {detail}".TrimEnd())
{
    public string Kind => kind;

    public static void Unless(bool condition, string kind, string detail = "")
    {
        if (!condition) throw new FuzzFailure(kind, detail);
    }

    /// <summary>Fails unless the values are equal.</summary>
    public static void UnlessEqual<T>(T expected, T actual, string kind)
    {
        if (!EqualityComparer<T>.Default.Equals(expected, actual))
            throw new FuzzFailure(kind, $"expected {expected}, saw {actual}");
    }

    /// <summary>Fails unless the bytes are equal.</summary>
    public static void UnlessSame(ReadOnlySpan<byte> expected, ReadOnlySpan<byte> actual, string kind)
    {
        if (expected.SequenceEqual(actual)) return;
        int at = expected.CommonPrefixLength(actual);
        throw new FuzzFailure(kind, $"expected {expected.Length} bytes, saw {actual.Length}; they differ from byte {at} on");
    }
}
