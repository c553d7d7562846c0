using System.Text.Json.Serialization.Metadata;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Persisted operator decisions of an HA pair, with wall-clock times.</summary>
internal sealed record PairDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => FleetDocumentJson.Default.PairDocument;

    /// <summary>Determines which of the two instances is the primary; null before the first write.</summary>
    public string? Id { get; init; }

    public PairDecisionDocument[] Decisions { get; init; } = [];

    public long Epoch { get; set; }
}

/// <inheritdoc cref="PairDecision"/>
internal sealed record PairDecisionDocument(
    string Key, string Value, long Own, long Others, DateTimeOffset At, DateTimeOffset? End, string? Mark)
{
    public static PairDecisionDocument Of(PairDecision known, SteadyTime clock) => new(
        known.Key, known.Value, known.Own, known.Others, clock.TimeOfDay(known.At),
        known.End is { } end ? clock.TimeOfDay(end) : null, known.Mark);

    public PairDecision Read(SteadyTime clock) => new(Key, Value, Own, Others, clock.RestoreStart(At))
    {
        End = End is { } end ? clock.RestoreEnd(At, end) : null,
        Mark = Mark,
    };
}
