using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Model;

/// <summary>A time on a clock that only goes forward: <see cref="SteadyTime.Now"/>. The time of day is another clock, which is
/// set now and then. Neither type becomes the other unasked, so the compiler refuses to compare the two, or to pass one for the
/// other. <see cref="SteadyTime"/> translates.</summary>
[JsonConverter(typeof(InstantJsonConverter))]
public readonly record struct Instant : IComparable<Instant>
{
    private readonly DateTimeOffset _value;

    private Instant(DateTimeOffset value) => _value = value;

    /// <summary>The time of day of this instant.</summary>
    /// <param name="adjustment">How far the time of day was set since this clock began: <see cref="SteadyTime.ClockAdjustment"/>.</param>
    public DateTimeOffset TimeOfDay(TimeSpan adjustment) => _value + adjustment;

    /// <inheritdoc/>
    public int CompareTo(Instant other) => _value.CompareTo(other._value);

    /// <inheritdoc/>
    public override string ToString() => _value.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>What a clock shows that was never set. For those who are a clock, such as tests.</summary>
    public static explicit operator Instant(DateTimeOffset steady) => new(steady);

#pragma warning disable CS1591   // each does what its sign says

    public static Instant operator +(Instant from, TimeSpan time) => new(from._value + time);

    public static Instant operator -(Instant from, TimeSpan time) => new(from._value - time);

    public static TimeSpan operator -(Instant to, Instant from) => to._value - from._value;

    public static bool operator <(Instant left, Instant right) => left._value < right._value;

    public static bool operator >(Instant left, Instant right) => left._value > right._value;

    public static bool operator <=(Instant left, Instant right) => left._value <= right._value;

    public static bool operator >=(Instant left, Instant right) => left._value >= right._value;

#pragma warning restore CS1591
}

/// <summary>Writes an instant as a date. The next process has another clock: it must expect a time that has yet
/// to come.</summary>
public sealed class InstantJsonConverter : JsonConverter<Instant>
{
    /// <inheritdoc/>
    public override Instant Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        (Instant)reader.GetDateTimeOffset();

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, Instant value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.TimeOfDay(TimeSpan.Zero));
}
