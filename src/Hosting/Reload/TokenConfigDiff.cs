using OpSync.Gateway;
using OpSync.Gateway.Security;

namespace OpSync.Hosting.Reload;

/// <summary>The difference between the running tokens and those in the files.</summary>
/// <remarks>Tokens are compared by value, because several may share a name.</remarks>
internal sealed class TokenConfigDiff(IReadOnlyList<GatewayToken> running, IReadOnlyList<GatewayToken> wanted)
{
    /// <summary>The tokens after the reload. A failed read is no revocation, so such a token keeps its hash.</summary>
    public IReadOnlyList<GatewayToken> Tokens { get; } =
    [
        .. wanted.Select(t => t.IsUnread && running.FirstOrDefault(r => r.File == t.File) is { } previous
            ? t with { Hash = previous.Hash }
            : t),
    ];

    /// <summary>The names under which a token was added, changed or revoked.</summary>
    public IEnumerable<string> ChangedNames =>
        Tokens.ExceptBy(running.Select(ValueOf), ValueOf).Concat(running.ExceptBy(Tokens.Select(ValueOf), ValueOf))
            .Select(static t => t.Name);

    public IEnumerable<string> Warnings => wanted.Where(static t => t.IsUnread).Select(static t =>
        $"Failed to read {t.File}, so the token '{t.Name}' stays as it was. Make the file readable, or delete it to revoke "
            + "the token.");

    private static (string Name, string Hash, GatewayScopes Scopes) ValueOf(GatewayToken token) =>
        (token.Name, Convert.ToHexString(token.Hash), token.Scopes);
}
