namespace OpSync.Grains.Monitoring;

/// <summary>One figure over a week, a byte for each step of five minutes, the latest last.</summary>
/// <remarks>0 is for nothing known and 1 for zero. Above that, each code is a tenth more than the one before: from 0.01 to more
/// than a hundred million.</remarks>
internal static class CompactTimeSeries
{
    public const int StepsMax = 2_016;

    private const double Least = 0.01, Ratio = 1.1;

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

    /// <summary>The track some steps later: nothing is known of the new ones.</summary>
    public static byte[] Move(byte[] series, long steps)
    {
        byte[] moved = new byte[Math.Min(StepsMax, series.Length + steps)];
        int kept = (int)Math.Max(0, Math.Min(series.Length, StepsMax - steps));
        series.AsSpan(series.Length - kept).CopyTo(moved);
        return moved;
    }

    /// <summary>Three digits are more than a code knows.</summary>
    private static double Round(double value)
    {
        double unit = Math.Pow(10, Math.Floor(Math.Log10(value)) - 2);
        return Math.Round(Math.Round(value / unit) * unit, 4);
    }
}
