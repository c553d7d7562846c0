namespace OpSync.Modules.Heads.Following;

/// <summary>Excludes a history source for some time after its safe head did not link to OpSync's chain.</summary>
/// <remarks>
/// Behind a load balancer, a healthy node may pass the next check, and a stalled one may then supply the block. The cooldown
/// makes that less likely, but only a URL that leads to one node rules it out.
/// </remarks>
internal sealed class HistorySourceCooldown(TimeProvider time)
{
    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(3);

    private (Uri Url, long At)? _failure;

    public void Start(Uri url) => _failure = (url, time.GetTimestamp());

    public bool IsActive(Uri url) => _failure is var (failed, at) && failed == url && time.GetElapsedTime(at) < Duration;
}
