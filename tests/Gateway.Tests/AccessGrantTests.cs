using OpSync.Codec.Json;
using OpSync.Gateway.Security;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>Which open connections survive a reload.</summary>
public sealed class AccessGrantTests
{
    private static readonly GatewayToken s_token = new("t", [1], GatewayScopes.Read | GatewayScopes.Admin);
    private static readonly GatewaySettings s_settings = new() { Chains = [], Tokens = [s_token], JwtSecret = Secret(1) };

    [Fact]
    public void Access_grant_survives_a_token_rename_or_added_scope_but_not_a_removed_scope_or_rotation()
    {
        AccessGrant grant = new(s_token.Scopes, s_token, s_settings);
        GatewayToken[] edits =
        [
            s_token with { Name = "u" }, s_token with { Scopes = GatewayScopes.All },
            s_token with { Scopes = GatewayScopes.Read }, s_token with { Hash = [2] },
        ];

        Assert.Equal([true, true, false, false], edits.Select(t => grant.IsValidIn(s_settings with { Tokens = [t] })));
    }

    [Fact]
    public void Jwt_stays_valid_only_while_the_secret_is_the_same()
    {
        AccessGrant grant = new(GatewayScopes.All, new GatewayToken("jwt", [], GatewayScopes.All), s_settings);

        Assert.Equal(
            [true, false, false],
            new[] { Secret(1), Secret(2), null }.Select(s => grant.IsValidIn(s_settings with { JwtSecret = s })));
    }

    [Fact]
    public void Anonymous_reader_stays_valid_only_while_reads_are_open()
    {
        AccessGrant grant = new(GatewayScopes.Read, null, s_settings with { OpenRead = true });

        Assert.True(grant.IsValidIn(s_settings with { OpenRead = true }));
        Assert.False(grant.IsValidIn(s_settings));
    }

    private static JwtSecret Secret(byte value) => new(Enumerable.Repeat(value, JwtSecret.Size).ToArray());
}
