namespace OpSync.Silo.Serving;

/// <summary>The rate limiter's decision on a request.</summary>
/// <param name="Refusal">The limit that rejected the request, or null if it is admitted.</param>
/// <param name="Wait">How long an admitted request waits before it is served.</param>
internal readonly record struct ServeAdmission(string? Refusal, TimeSpan Wait);
