namespace OpSync.Storage.Postgres;

/// <summary>Settings that must match on all cluster members. Each silo writes them to its membership row when it joins.</summary>
/// <param name="HasCertificates">True if members authenticate with <c>cluster.tls</c>, not with the derived key.</param>
/// <param name="IsFast">True if fast failover is on. Null for a gateway, which does no failure detection.</param>
/// <param name="SecretId">A public fingerprint of <c>cluster.secret</c>. Null for a gateway that needs no secret.</param>
public sealed record MemberSettings(bool HasCertificates, bool? IsFast, string? SecretId)
{
    private const string SecretPrefix = "secret=";

    /// <summary>Returns the format stored in the database.</summary>
    public override string ToString()
    {
        string tls = HasCertificates ? "tls" : "derived";
        string failover = IsFast == true ? "fast" : "usual";
        return $"contract={PostgresMembers.Contract} {tls} {failover} {SecretPrefix}{SecretId}";
    }

    /// <summary>Parses the format stored in the database by a silo with this version's contract.</summary>
    internal static MemberSettings Parse(string stored)
    {
        string[] words = stored.Split(' ');
        string? secret = Array.Find(words, static w => w.StartsWith(SecretPrefix, StringComparison.Ordinal));
        return new MemberSettings(words.Contains("tls"), words.Contains("fast"), secret?[SecretPrefix.Length..]);
    }
}
