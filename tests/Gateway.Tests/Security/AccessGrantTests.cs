using OpSync.Codec.Json;
using OpSync.Gateway.Security;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>Which open connections survive a reload.</summary>
public sealed class AccessGrantTests
{
    private static readonly GatewayToken Token = new("t", [1], GatewayScopes.Read | GatewayScopes.Admin);
    private static readonly GatewaySettings Settings = new() { Chains = [], Tokens = [Token], JwtSecret = Secret(1) };

    [Fact]
    public void Access_grant_survives_a_token_rename_or_added_scope_but_not_a_removed_scope_or_rotation()
    {
        AccessGrant grant = new(Token.Scopes, Token, Settings);
        GatewayToken[] edits =
        [
            Token with { Name = "u" }, Token with { Scopes = GatewayScopes.All },
            Token with { Scopes = GatewayScopes.Read }, Token with { Hash = [2] },
        ];

        Assert.Equal([true, true, false, false], edits.Select(t => grant.IsValidIn(Settings with { Tokens = [t] })));
    }

    [Fact]
    public void Jwt_stays_valid_only_while_the_secret_is_the_same()
    {
        AccessGrant grant = new(GatewayScopes.All, new GatewayToken("jwt", [], GatewayScopes.All), Settings);

        Assert.Equal(
            [true, false, false],
            new[] { Secret(1), Secret(2), null }.Select(s => grant.IsValidIn(Settings with { JwtSecret = s })));
    }

    [Fact]
    public void Anonymous_reader_stays_valid_only_while_reads_are_open()
    {
        AccessGrant grant = new(GatewayScopes.Read, null, Settings with { OpenRead = true });

        Assert.True(grant.IsValidIn(Settings with { OpenRead = true }));
        Assert.False(grant.IsValidIn(Settings));
    }

    private static JwtSecret Secret(byte value) => new(Enumerable.Repeat(value, JwtSecret.Size).ToArray());
}
