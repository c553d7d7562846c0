using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Problems;

/// <summary>Refuses calls that cannot be answered during an outage.</summary>
internal sealed class OutageFilter(Outages outages) : IOutgoingGrainCallFilter
{
    private static readonly AsyncLocal<bool> s_isProbe = new();

    /// <summary>True in whoever looks whether the outage is over.</summary>
    public static bool IsProbe { set => s_isProbe.Value = value; }

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        // Grains answer from memory while the database is away; only blocks are read from it.
        return outages.Current is { IsConfirmed: true } outage && !s_isProbe.Value && (outage.What == UnavailableComponent.Silos || context.InterfaceName.Contains(nameof(IBlockReaderGrain), StringComparison.Ordinal))
            ? Task.FromException(new OutageException(outage))
            : context.Invoke();
    }
}
