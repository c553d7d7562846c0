using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Problems;

/// <summary>Fails grain calls fast during an outage.</summary>
internal sealed class OutageFilter(Outages outages) : IOutgoingGrainCallFilter
{
    private static readonly AsyncLocal<bool> ProbeScope = new();

    /// <summary>Set by outage and health probes, whose calls bypass the filter.</summary>
    public static bool IsProbe { set => ProbeScope.Value = value; }

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        // During a database outage grains respond from memory; only block reads need the database.
        return outages.Current is { IsConfirmed: true } outage && !ProbeScope.Value
            && (outage.What == UnavailableComponent.Silos
                || context.InterfaceName.Contains(nameof(IBlockReaderGrain), StringComparison.Ordinal))
            ? Task.FromException(new OutageException(outage.Text))
            : context.Invoke();
    }
}
