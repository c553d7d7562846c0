namespace OpSync.Contracts;

/// <summary>
/// Reports a grain call that failed in the cluster as an <see cref="OrleansException"/>, which is retried. Callers would
/// otherwise mistake some failures for their own cancellation, or for a bug.
/// </summary>
public sealed class FailedCallFilter : IOutgoingGrainCallFilter
{
    /// <summary>
    /// If a call expires while it waits for its grain's placement, as in a database outage, Orleans cancels all calls that wait
    /// with it, including new ones. Only this message distinguishes that from the caller's own cancellation.
    /// </summary>
    public const string PlacementExpired = "Message expired before placement could complete";

    /// <inheritdoc/>
    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        try
        {
            await context.Invoke();
        }
        // Orleans calls its own system targets through this filter too, and handles their failures itself.
        catch (Exception e) when (IsDisguisedFailure(e) && !context.TargetId.IsSystemTarget())
        {
            throw new OrleansException(e.Message, e);
        }
    }

    private static bool IsDisguisedFailure(Exception e) => e switch
    {
        OperationCanceledException => e.Message.StartsWith(PlacementExpired, StringComparison.Ordinal),
        InvalidOperationException invalid => TransientErrors.IsSiloFailure(invalid),
        _ => false,
    };
}
