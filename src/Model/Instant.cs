using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Model;

/// <summary>
/// A point in time on the monotonic clock: <see cref="SteadyTime.Now"/>. Wall-clock time can be adjusted, so there is no implicit
/// conversion between the two types, and the compiler rejects code that mixes them. Use <see cref="SteadyTime"/> to convert.
/// </summary>
[JsonConverter(typeof(InstantJsonConverter))]
public readonly record struct Instant : IComparable<Instant>
{
    private readonly DateTimeOffset _value;

    private Instant(DateTimeOffset value) => _value = value;

    /// <summary>Converts this instant to wall-clock time.</summary>
    /// <param name="adjustment">
    /// Total adjustment of the wall clock since the monotonic clock started: <see cref="SteadyTime.ClockAdjustment"/>.
    /// </param>
    public DateTimeOffset TimeOfDay(TimeSpan adjustment) => _value + adjustment;

    /// <inheritdoc/>
    public int CompareTo(Instant other) => _value.CompareTo(other._value);

    /// <inheritdoc/>
    public override string ToString() => _value.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Converts the reading of a clock that is never adjusted. Intended for clock implementations and tests.</summary>
    public static explicit operator Instant(DateTimeOffset steady) => new(steady);

#pragma warning disable CS1591   // the operators are self-explanatory

    public static Instant operator +(Instant from, TimeSpan time) => new(from._value + time);

    public static Instant operator -(Instant from, TimeSpan time) => new(from._value - time);

    public static TimeSpan operator -(Instant to, Instant from) => to._value - from._value;

    public static bool operator <(Instant left, Instant right) => left._value < right._value;

    public static bool operator >(Instant left, Instant right) => left._value > right._value;

    public static bool operator <=(Instant left, Instant right) => left._value <= right._value;

    public static bool operator >=(Instant left, Instant right) => left._value >= right._value;

#pragma warning restore CS1591
}

/// <summary>
/// Serializes an instant as a date. The next process has a different monotonic clock, so it must handle values in the future.
/// </summary>
public sealed class InstantJsonConverter : JsonConverter<Instant>
{
    /// <inheritdoc/>
    public override Instant Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        (Instant)reader.GetDateTimeOffset();

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, Instant value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.TimeOfDay(TimeSpan.Zero));
}
