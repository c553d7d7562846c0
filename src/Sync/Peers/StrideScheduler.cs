namespace OpSync.Sync.Peers;

/// <summary>A participant of a <see cref="StrideScheduler"/>.</summary>
internal class StrideAccount
{
    /// <summary>The inverse of the weight: how far one request advances the account.</summary>
    public double Stride { get; set; }

    public double Pass { get; set; }

    /// <summary>Number of requests for which it waits.</summary>
    public int Shortfall { get; set; }

    /// <summary>Its state while the scheduler distributes the available requests.</summary>
    public (double Pass, int Shortfall) Simulated { get; set; }
}

/// <summary>Divides requests among accounts by weight. Not thread-safe.</summary>
/// <remarks>
/// An account that is granted n requests advances by n / weight, and the next request goes to the account furthest behind. Idle
/// time earns no credit, and uncontended requests cost nothing.
/// </remarks>
internal sealed class StrideScheduler
{
    private double _pass;

    /// <summary>The other accounts that are waiting. The caller sets them before it calls <see cref="Divide"/>.</summary>
    public List<StrideAccount> Competitors { get; } = [];

    /// <summary>Returns how many of the available requests belong to an account. The rest are reserved for competitors.</summary>
    public int Divide(StrideAccount self, int wanted, int available)
    {
        self.Pass = Math.Max(self.Pass, _pass);
        if (Competitors.Count == 0) return Math.Min(wanted, available);
        foreach (StrideAccount competitor in Competitors)
        {
            competitor.Pass = Math.Max(competitor.Pass, _pass);
            competitor.Simulated = (competitor.Pass, competitor.Shortfall);
        }

        int granted = 0;
        for (int left = available; left > 0 && granted < wanted; left--)
        {
            if (FindNext(self.Pass + ((granted + 1) * self.Stride)) is { } next)
                next.Simulated = (next.Simulated.Pass + next.Stride, next.Simulated.Shortfall - 1);
            else granted++;
        }

        return granted;
    }

    /// <summary>Records the requests that an account has taken after <see cref="Divide"/>.</summary>
    public void Charge(StrideAccount self, int granted)
    {
        if (Competitors.Count > 0) self.Pass += granted * self.Stride;
        _pass = self.Pass;
        foreach (StrideAccount competitor in Competitors) _pass = Math.Min(_pass, competitor.Pass);
    }

    /// <summary>
    /// Returns the competitor whose next request would finish first, if that is before <paramref name="finish"/>.
    /// </summary>
    private StrideAccount? FindNext(double finish)
    {
        StrideAccount? first = null;
        foreach (StrideAccount competitor in Competitors)
        {
            if (competitor.Simulated.Shortfall == 0) continue;
            double done = competitor.Simulated.Pass + competitor.Stride;
            if (done >= finish) continue;
            finish = done;
            first = competitor;
        }

        return first;
    }
}
