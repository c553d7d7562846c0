using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Heights;

/// <summary>A position in a chain, as a caller specifies it. <see cref="HeightParser"/> parses it.</summary>
internal closed record BlockBound;

internal sealed record NumberBound(ulong Number) : BlockBound;

internal sealed record TagBound(HeadTag Tag) : BlockBound;

/// <param name="Time">The time in UTC.</param>
internal sealed record TimeBound(DateTimeOffset Time) : BlockBound;
