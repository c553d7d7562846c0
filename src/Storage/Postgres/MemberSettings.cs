namespace OpSync.Storage.Postgres;

/// <summary>
/// Settings that must match on all cluster members, in addition to the version. Each silo writes them to its membership row when
/// it joins.
/// </summary>
/// <param name="HasTls">True if members communicate over TLS.</param>
/// <param name="IsFast">True if fast failover is on. Null for a gateway, which does no failure detection.</param>
public sealed record MemberSettings(bool HasTls, bool? IsFast)
{
    /// <summary>Returns the format stored in the database.</summary>
    public override string ToString() => $"{(HasTls ? "tls" : "plain")} {(IsFast == true ? "fast" : "usual")}";
}
