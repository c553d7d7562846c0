namespace OpSync.Modules.Health.History;

/// <summary>Encodes one metric over a week, with one byte per five-minute step, latest last.</summary>
/// <remarks>
/// Code 0 means unknown and 1 means zero. Above that, each code is 10% more than the previous one, from 0.01 to over 100 million.
/// </remarks>
internal static class CompactTimeSeries
{
    public const int StepsMax = 2_016;

    private const double Least = 0.01;
    private const double Ratio = 1.1;

    public static byte Encode(double? value) => value switch
    {
        null => 0,
        < Least => 1,
        _ => (byte)Math.Min(byte.MaxValue, 2 + Math.Round(Math.Log(value.Value / Least, Ratio))),
    };

    public static double? Decode(byte code) => code switch
    {
        0 => null,
        1 => 0,
        _ => Round(Least * Math.Pow(Ratio, code - 2)),
    };

    /// <summary>Returns the series advanced by a number of steps, with the new steps unknown.</summary>
    public static byte[] Move(byte[] series, long steps)
    {
        byte[] moved = new byte[Math.Min(StepsMax, series.Length + steps)];
        int kept = (int)Math.Max(0, Math.Min(series.Length, StepsMax - steps));
        series.AsSpan(series.Length - kept).CopyTo(moved);
        return moved;
    }

    /// <summary>Rounds to three significant digits, which exceeds the precision of a code.</summary>
    private static double Round(double value)
    {
        double unit = Math.Pow(10, Math.Floor(Math.Log10(value)) - 2);
        return Math.Round(Math.Round(value / unit) * unit, 4);
    }
}
