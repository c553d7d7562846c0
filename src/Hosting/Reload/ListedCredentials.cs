using OpSync.Codec.Json;
using OpSync.Gateway;
using OpSync.Gateway.Security;
using OpSync.Hosting.Configuration;

namespace OpSync.Hosting.Reload;

/// <summary>The credentials that an invalid configuration still lists. Such a configuration revokes, but never grants.</summary>
internal sealed class ListedCredentials
{
    private readonly GatewayToken[] _tokens;
    private readonly JwtSecret? _secret;
    private readonly bool _isSecretUnread;

    /// <summary>Reads the current content of the files that the values name.</summary>
    public ListedCredentials(SettingValues values)
    {
        _tokens = [.. new TokenConfigParser(values).Parse().Zip(values.Entries(Settings.Tokens), WithKnownScopes)];
        if (values.Get(Settings.HttpJwtSecret) is { } file && !TextFile.TryReadSecret(file, out _secret, out string? error))
            _isSecretUnread = error.StartsWith(TextFile.Unreadable, StringComparison.Ordinal);

        // A mistyped scope does not show which scopes were meant to be removed. An empty list does.
        GatewayToken WithKnownScopes(GatewayToken token, int index)
        {
            string path = Settings.TokenScopes[index].Path;
            bool isMistyped = values.Given(path) is not [] && values.Problems.Exists(p => p.Path == path);
            return isMistyped ? token with { Scopes = GatewayScopes.All | GatewayScopes.Stream } : token;
        }
    }

    /// <summary>Returns the last valid settings without the tokens, scopes and JWT secret that are no longer listed.</summary>
    public GatewaySettings Restrict(GatewaySettings valid)
    {
        IReadOnlyList<GatewayToken> listed = new TokenConfigDiff(valid.Tokens, _tokens).Tokens;
        bool hasSecret = _isSecretUnread || (_secret is not null && valid.JwtSecret?.Bytes.SequenceEqual(_secret.Bytes) == true);
        return valid with
        {
            Tokens = [.. valid.Tokens.Select(t => Restrict(t, listed)).Where(static t => t.Scopes != GatewayScopes.None)],
            JwtSecret = hasSecret ? valid.JwtSecret : null,
        };
    }

    private static GatewayToken Restrict(GatewayToken token, IReadOnlyList<GatewayToken> listed)
    {
        GatewayToken? entry = listed.LastOrDefault(t => t.Hash.AsSpan().SequenceEqual(token.Hash));
        GatewayScopes allowed = WithImplied(entry?.Scopes ?? GatewayScopes.None);
        return allowed.HasFlag(token.Scopes) ? token : token with { Scopes = WithImplied(token.Scopes) & allowed };
    }

    private static GatewayScopes WithImplied(GatewayScopes scopes) =>
        scopes.HasFlag(GatewayScopes.Stream) ? scopes | GatewayScopes.Read : scopes;
}
