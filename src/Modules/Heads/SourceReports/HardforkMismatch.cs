using System.Globalization;
using OpSync.Codec.OpStack;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>A hardfork for which a trusted source and OpSync have different activation times.</summary>
/// <param name="Ours">OpSync's Unix time; null if it has none, in which case OpSync is the outdated one.</param>
/// <param name="Theirs">The source's Unix time; null if it has none.</param>
internal readonly record struct HardforkMismatch(string Name, ulong? Ours, ulong? Theirs)
{
    /// <summary>The earlier of the two times, from which the two derive different blocks.</summary>
    public ulong Time => Math.Min(Ours ?? ulong.MaxValue, Theirs ?? ulong.MaxValue);

    /// <summary>The time from which the source's safe and finalized heads need a signature; null if they never do.</summary>
    public ulong? TrustedBefore => Ours is null ? null : Time;

    /// <summary>Compares two schedules.</summary>
    public static IEnumerable<HardforkMismatch> Find(ChainSpec ours, ChainSpec theirs) =>
        from pair in TimesOf(ours).Zip(TimesOf(theirs))
        where pair.First.Time != pair.Second.Time
        select new HardforkMismatch(pair.First.Name, pair.First.Time, pair.Second.Time);

    /// <summary>Returns a text that changes whenever one of a chain's hardfork times does.</summary>
    public static string FormatSchedule(
        ChainSpec chain) => string.Join(',', TimesOf(chain).Select(static f => f.Time).OfType<ulong>());

    public string Describe() => $"it has {Format(Theirs)} for the hardfork {Name}, and OpSync has {Format(Ours)}";

    /// <summary>Starts at Canyon, because rollup configs may omit Regolith. All times up to genesis are equivalent.</summary>
    public static IEnumerable<(string Name, ulong? Time)> TimesOf(ChainSpec chain) =>
        Enum.GetValues<Fork>().Where(static f => f >= Fork.Canyon).Select(f => (Name: f.ToString(), Time: chain.Forks[f]))
            .Concat(
            [
                ("Azul", chain.BaseForks.Azul), ("Beryl", chain.BaseForks.Beryl), ("Cobalt", chain.BaseForks.Cobalt),
                ("Denim", chain.DenimTime),
            ])
            .Select(f => (f.Item1, f.Item2 < chain.GenesisTime ? chain.GenesisTime : f.Item2));

    private static string Format(ulong? time) => time is not { } seconds ? "no time" : string.Create(
        CultureInfo.InvariantCulture,
        $"{DateTimeOffset.FromUnixTimeSeconds((long)Math.Min(seconds, RollupConfig.TimeMax)):yyyy-MM-dd HH:mm:ss} UTC");
}
