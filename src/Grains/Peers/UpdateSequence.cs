namespace OpSync.Grains.Peers;

/// <summary>Numbers a peer's status updates, so that their recipients can drop late ones, also across activations.</summary>
/// <remarks>
/// The numbers follow the wall clock in milliseconds. If an activation's clock is behind that of the previous one, its updates
/// are therefore dropped only for as long as the clocks differ.
/// </remarks>
internal sealed class UpdateSequence(TimeProvider time)
{
    /// <summary>The number of the last update. A grain that moves takes it along.</summary>
    public long Last { get; set; }

    public long Next() => Last = Math.Max(Last + 1, time.GetUtcNow().ToUnixTimeMilliseconds());
}
