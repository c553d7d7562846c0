namespace OpSync.Codec.OpStack;

/// <summary>An upcoming hardfork.</summary>
/// <param name="Name">Its official name.</param>
/// <param name="Time">Its activation time, in Unix seconds.</param>
public readonly record struct PlannedFork(string Name, ulong Time)
{
    /// <summary>The first upgrade after a time; null if none is known.</summary>
    public static PlannedFork? After(ulong time, ChainSpec chain)
    {
        PlannedFork? next = null;
        for (Fork fork = Fork.Regolith; (int)fork < ForkSchedule.Count; fork++) Take(fork.ToString(), chain.Forks[fork]);
        Take("Azul", chain.BaseForks.Azul);
        Take("Beryl", chain.BaseForks.Beryl);
        Take("Cobalt", chain.BaseForks.Cobalt);
        Take("Denim", chain.DenimTime);
        return next;

        void Take(string name, ulong? at)
        {
            if (at > time && (next is not { } earliest || at < earliest.Time)) next = new PlannedFork(name, at.Value);
        }
    }
}
