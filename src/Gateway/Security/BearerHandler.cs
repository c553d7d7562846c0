using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Security;

/// <summary>
/// Authenticates by <c>Authorization: Bearer</c>, or by the key that <see cref="PathKeys"/> extracted. Anonymous permissions
/// depend on the settings: if no credentials are configured, direct local callers can read and sync, and administration needs the
/// <see cref="GeneratedToken"/>.
/// </summary>
internal sealed class BearerHandler(
    IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logs,
    UrlEncoder encoder, GatewaySettings settings, GeneratedToken generated, TimeProvider time)
    : AuthenticationHandler<AuthenticationSchemeOptions>(options, logs, encoder)
{
    public const string SchemeName = "Bearer";
    public const string ScopeClaim = "scope";

    /// <summary>Callers without a token have no name.</summary>
    public const string NameClaim = "name";

    private const string Start = "Bearer ";

    private readonly TokenRegistry _tokens =
        new(settings.HasCredentials ? settings.Tokens : generated.Accepted, settings.JwtSecret, time);

    /// <summary>Returns the token that a request presents, whether or not it is valid; or null.</summary>
    public static string? FindToken(HttpContext context)
    {
        StringValues header = context.Request.Headers.Authorization;
        if (header.Count == 0) return PathKeys.Of(context);
        return IsBearer(header) ? header.ToString()[Start.Length..].Trim() : null;
    }

    protected override Task<AuthenticateResult> HandleAuthenticateAsync()
    {
        StringValues header = Request.Headers.Authorization;
        if (header.Count == 0 && PathKeys.Of(Context) is { } key)
        {
            return Task.FromResult(_tokens.Find(key) is { Scopes: GatewayScopes.Read } reader
                ? Success(reader, reader.Scopes)
                : AuthenticateResult.Fail("The key in the path is not known, or is not read-only."));
        }

        if (header.Count == 0) return Task.FromResult(Anonymous());
        if (LocalGuard.Refusal(Context, settings) is { } refusal) return Task.FromResult(AuthenticateResult.Fail(refusal));
        GatewayToken? token = FindToken(Context) is { } text ? _tokens.Find(text) : null;
        return Task.FromResult(token is null
            ? AuthenticateResult.Fail("The token is not known.")
            : Success(token, token.Scopes));
    }

    protected override Task HandleChallengeAsync(AuthenticationProperties properties)
    {
        bool wrong = Request.Headers.Authorization.Count > 0;
        if (!wrong && PathKeys.Of(Context) is { } key)
        {
            return Problem.WriteAsync(
                Context, StatusCodes.Status401Unauthorized, "unauthorized",
                _tokens.Find(key) is null
                    ? "The key in the path is not known here."
                    : "Only read-only tokens are accepted in the URL path, because URLs are often logged. Create one with "
                        + "'opsync token new --scope read'.");
        }

        Response.Headers.WWWAuthenticate = wrong ? "Bearer error=\"invalid_token\"" : "Bearer";
        return Problem.WriteAsync(Context, StatusCodes.Status401Unauthorized, "unauthorized", Explain());

        string Explain()
        {
            if (LocalGuard.Refusal(Context, settings) is { } refusal) return refusal;
            if (!wrong) return DescribeMissingToken();
            return IsBearer(Request.Headers.Authorization)
                ? "The token is not known here, or has expired."
                : "The Authorization header must be 'Bearer TOKEN'.";
        }
    }

    protected override Task HandleForbiddenAsync(AuthenticationProperties properties)
    {
        // Challenge an anonymous caller with 401. Only a valid token that lacks a scope gets 403.
        if (Context.User.FindFirst(NameClaim) is null) return HandleChallengeAsync(properties);
        string needed = Context.GetEndpoint()?.Metadata.GetOrderedMetadata<IAuthorizeData>().LastOrDefault()?.Policy
            ?? Policies.Admin;
        string scope = needed == Policies.SyncOrAdmin ? Policies.Sync : needed;
        Response.Headers.WWWAuthenticate = $"Bearer error=\"insufficient_scope\", scope=\"{scope}\"";   // RFC 6750, section 3
        return Problem.WriteAsync(
            Context, StatusCodes.Status403Forbidden, "forbidden",
            $"This needs a token with the scope {needed}, which this one lacks.");
    }

    private static bool IsBearer(StringValues header) =>
        header.Count == 1 && header.ToString().StartsWith(Start, StringComparison.OrdinalIgnoreCase);

    /// <summary>Omits the path of the generated token, because the caller may be a visitor behind a proxy.</summary>
    private string DescribeMissingToken()
    {
        if (settings.HasCredentials || LocalGuard.IsForeignPage(Request))
            return "This needs a token: send 'Authorization: Bearer TOKEN'.";
        return generated.Accepted.Count > 0
            ? "This needs the admin token. Run the command as the service's user; under systemd, use sudo. In the dashboard, "
                + "open the link that 'opsync up' printed, or enter the token from the file that the service's log names."
            : "This needs an admin token, but the service failed to write one; its log has the reason. Configure a token with "
                + "'opsync token new'.";
    }

    private AuthenticateResult Anonymous()
    {
        GatewayScopes scopes = GatewayScopes.None;
        bool hasLocalAccess = !settings.HasCredentials && LocalGuard.Refusal(Context, settings) is null;
        GatewayScopes local = settings.OpenAdmin ? GatewayScopes.All : GatewayScopes.Read | GatewayScopes.Sync;
        if (hasLocalAccess) scopes = LocalGuard.IsForeignPage(Request) ? GatewayScopes.Read : local;
        if (settings.OpenRead) scopes |= GatewayScopes.Read;
        return scopes == GatewayScopes.None ? AuthenticateResult.NoResult() : Success(null, scopes);
    }

    private AuthenticateResult Success(GatewayToken? token, GatewayScopes scopes)
    {
        Context.Features.Set(new AccessGrant(scopes, token, settings));
        ClaimsIdentity identity = new(SchemeName);
        if (token is not null) identity.AddClaim(new Claim(NameClaim, token.Name));
        if ((scopes & (GatewayScopes.Read | GatewayScopes.Stream)) != 0) identity.AddClaim(new Claim(ScopeClaim, Policies.Read));
        if (scopes.HasFlag(GatewayScopes.Stream)) identity.AddClaim(new Claim(ScopeClaim, Policies.Stream));
        if (scopes.HasFlag(GatewayScopes.Sync)) identity.AddClaim(new Claim(ScopeClaim, Policies.Sync));
        if (scopes.HasFlag(GatewayScopes.Admin)) identity.AddClaim(new Claim(ScopeClaim, Policies.Admin));
        return AuthenticateResult.Success(new AuthenticationTicket(new ClaimsPrincipal(identity), SchemeName));
    }
}
