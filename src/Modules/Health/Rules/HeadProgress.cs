using System.Collections.Immutable;

namespace OpSync.Modules.Health.Rules;

/// <summary>What <see cref="HeadAgeRules"/> has observed of one chain. It is stored, because observing it takes hours.</summary>
internal sealed record HeadProgress
{
    /// <summary>Covers 3.5 days on most chains. The oldest entries are kept, because they determine the wait.</summary>
    private const int UnfinalizedMax = 512;

    /// <summary>The average L1 block time; null until a head has had an L1 origin, which execution clients omit.</summary>
    public double? L1BlockSeconds { get; init; }

    /// <summary>Length of the latest batch, in percent of the sequencing window; null until the safe head has advanced.</summary>
    public int? BatchPercent { get; init; }

    /// <summary>Earlier safe heads that are not finalized yet, oldest first.</summary>
    public ImmutableList<SafeHeadSample> Unfinalized { get; init; } = [];

    /// <summary>Removes the finalized samples, and adds the current one unless it is too close to the last.</summary>
    public HeadProgress WithHeads(SafeHeadSample current, ulong? finalized, double spacingSeconds)
    {
        ImmutableList<SafeHeadSample> samples = Unfinalized.RemoveAll(s => s.Number <= finalized);
        bool isNew = samples is not [.., var last]
            || (current.Number > last.Number && current.TipTime >= last.TipTime + spacingSeconds);
        bool isFinalized = current.Number <= finalized;
        if (isNew && !isFinalized && samples.Count < UnfinalizedMax) samples = samples.Add(current);
        return this with { Unfinalized = samples };
    }
}

/// <summary>The number of a safe head, and the tip's timestamp when it was observed.</summary>
internal readonly record struct SafeHeadSample(ulong Number, ulong TipTime);
