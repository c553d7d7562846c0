namespace OpSync.Contracts.StateSync;

/// <summary>Accompanies a call of <see cref="IStateSyncGrain.Post"/>, whose parameters the previous release fixes.</summary>
public static class StateCallContext
{
    private const string QuotaKey = "opsync.under-quota";

    /// <summary>True if the caller lacks the scope admin, so that the caller quota applies.</summary>
    public static bool IsUnderQuota
    {
        get => RequestContext.Get(QuotaKey) is true;
        set => RequestContext.Set(QuotaKey, value);
    }
}
