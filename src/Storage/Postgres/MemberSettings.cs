namespace OpSync.Storage.Postgres;

/// <summary>What all members of a cluster must have in common besides the version. Each silo writes it beside its name as it
/// joins.</summary>
/// <param name="HasTls">They talk over TLS.</param>
/// <param name="IsFast">A silent silo counts as dead sooner. Null for a gateway, which takes nobody for dead.</param>
public sealed record MemberSettings(bool HasTls, bool? IsFast)
{
    /// <summary>As the database keeps it.</summary>
    public override string ToString() => $"{(HasTls ? "tls" : "plain")} {(IsFast == true ? "fast" : "usual")}";
}
