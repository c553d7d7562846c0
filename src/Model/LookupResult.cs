namespace OpSync.Model;

/// <summary>
/// The result of a lookup: found, proven absent, or unavailable. Only the first two may be cached or returned as data.
/// </summary>
public readonly record struct LookupResult<T>
    where T : struct
{
    internal LookupResult(T? value, string? problem)
    {
        Value = value;
        Problem = problem;
    }

    /// <summary>The item, if it was found.</summary>
    public T? Value { get; }

    /// <summary>Why it is unknown whether the item exists; null if it was found or is absent.</summary>
    public string? Problem { get; }

    /// <summary>True if the item is proven not to exist.</summary>
    public bool IsAbsent => Value is null && Problem is null;
}

/// <summary>Creates the three kinds of <see cref="LookupResult{T}"/>.</summary>
public static class LookupResult
{
    /// <summary>The item exists.</summary>
    public static LookupResult<T> Found<T>(T value)
        where T : struct => new(value, null);

    /// <summary>The item is proven not to exist.</summary>
    public static LookupResult<T> Absent<T>()
        where T : struct => default;

    /// <summary>It is unknown whether the item exists.</summary>
    public static LookupResult<T> Unavailable<T>(string problem)
        where T : struct => new(null, problem);
}
