namespace OpSync.Gateway.Security;

/// <summary>
/// The token with every scope that the host generates for a gateway without credentials. It is not part of the settings, because
/// a configured credential lifts the restriction to local callers.
/// </summary>
internal sealed class GeneratedToken
{
    /// <summary>Identifies the token in the audit log, and as the owner of a range.</summary>
    public const string Name = "local-admin";

    private volatile GatewayToken[] _accepted = [];

    /// <summary>The token, or nothing while the gateway has none.</summary>
    public IReadOnlyList<GatewayToken> Accepted => _accepted;

    public void Accept(byte[] hash) => _accepted = [new GatewayToken(Name, hash, GatewayScopes.All)];

    public void Revoke() => _accepted = [];
}
