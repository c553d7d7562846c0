namespace OpSync.Conventions.Grains;

/// <summary>A grain asks the factory for another one.</summary>
/// <param name="Where">File and line.</param>
/// <param name="Owner">The grain class that calls.</param>
/// <param name="Target">Interface of the called grain; empty if the source does not name it.</param>
/// <param name="Method">What is called on the reference; empty if it is only kept.</param>
/// <param name="IsAwaited">True if the statement waits for the answer.</param>
internal sealed record GrainCall(string Where, string Owner, string Target, string Method, bool IsAwaited);
