namespace OpSync.Model;

/// <summary>The result of <see cref="ServingPolicy"/>.</summary>
/// <param name="Reason">One human-readable line.</param>
public sealed record ServingVerdict(ServingStatus Status, string Reason)
{
    /// <summary>True if load balancers should use the replica.</summary>
    public bool Passes => ServingPolicy.Passes(Status);
}
