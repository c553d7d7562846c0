namespace OpSync.Conventions.Grains;

/// <summary>A call from one grain to another.</summary>
/// <param name="Where">File and line.</param>
/// <param name="Owner">The calling grain class.</param>
/// <param name="Target">Interface of the called grain; empty if the source does not name it.</param>
/// <param name="Method">The called method; empty if the reference is only stored.</param>
/// <param name="IsAwaited">True if the statement awaits the call.</param>
internal sealed record GrainCall(string Where, string Owner, string Target, string Method, bool IsAwaited);
