namespace OpSync.Storage.Postgres;

/// <summary>
/// Settings that must match on all cluster members, in addition to the version. Each silo writes them to its membership row when
/// it joins.
/// </summary>
/// <param name="Tls">How members authenticate each other.</param>
/// <param name="IsFast">True if fast failover is on. Null for a gateway, which does no failure detection.</param>
public sealed record MemberSettings(MemberTls Tls, bool? IsFast)
{
    /// <summary>Returns the format stored in the database.</summary>
    public override string ToString()
    {
        string tls = Tls switch
        {
            MemberTls.None => "plain",
            MemberTls.Certificates => "tls",
            _ => "tls key",   // OpSync 0.6.0 knows only the first word, and refuses to join without TLS
        };
        return $"{tls} {(IsFast == true ? "fast" : "usual")}";
    }

    /// <summary>Parses the format stored in the database. Returns null for a silo that did not record its settings.</summary>
    internal static MemberSettings? Parse(string stored)
    {
        string[] words = stored.Split(' ');
        bool isFast = words.Contains("fast");
        if (words.Contains("key")) return new MemberSettings(MemberTls.MemberKey, isFast);
        if (words.Contains("tls")) return new MemberSettings(MemberTls.Certificates, isFast);
        return words.Contains("plain") ? new MemberSettings(MemberTls.None, isFast) : null;
    }
}

/// <summary>The credentials with which the members of a cluster authenticate each other.</summary>
public enum MemberTls
{
    None,

    /// <summary>The files of <c>cluster.tls</c>.</summary>
    Certificates,

    /// <summary>The key in the database.</summary>
    MemberKey,
}
