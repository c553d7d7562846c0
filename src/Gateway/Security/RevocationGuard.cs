using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;

namespace OpSync.Gateway.Security;

/// <summary>
/// Closes a request's connection when its token expires, or a reload takes away a scope that the request was granted. WebSockets
/// and streams are authenticated only once, and would otherwise keep their permissions indefinitely.
/// </summary>
internal sealed class RevocationGuard(RequestDelegate next, IOptionsMonitor<GatewaySettings> settings, TimeProvider time)
{
    /// <summary>An expiry is a wall-clock time, which a single timer would miss if the clock jumps.</summary>
    private static readonly TimeSpan ExpiryCheckPeriod = TimeSpan.FromSeconds(1);

    public async Task InvokeAsync(HttpContext context)
    {
        if (context.Features.Get<AccessGrant>() is not { } grant)
        {
            await next(context);
            return;
        }

        // Kestrel reuses the context after the request, so a late notification must not abort it.
        Lock gate = new();
        bool hasEnded = false;
        using IDisposable? subscription = settings.OnChange((current, _) => Check(current));
        using ITimer? expiry = grant.Token?.Expires is null
            ? null
            : time.CreateTimer(_ => Check(settings.CurrentValue), null, ExpiryCheckPeriod, ExpiryCheckPeriod);
        try
        {
            // A reload may have happened since authentication.
            if (Check(settings.CurrentValue)) await next(context);
        }
        finally
        {
            lock (gate) hasEnded = true;
        }

        bool Check(GatewaySettings current)
        {
            bool hasExpired = time.GetUtcNow() >= grant.Token?.Expires;
            if (!hasExpired && grant.IsValidIn(current)) return true;
            lock (gate)
            {
                if (!hasEnded) context.Abort();
            }

            return false;
        }
    }
}

/// <summary>The scopes that a request was granted.</summary>
/// <param name="Token">The caller's token, which has no hash if it is a JWT; null for an anonymous caller.</param>
/// <param name="Settings">The snapshot with which the request was authenticated.</param>
internal sealed record AccessGrant(GatewayScopes Scopes, GatewayToken? Token, GatewaySettings Settings)
{
    /// <summary>True if the caller would be granted at least the same scopes by another snapshot.</summary>
    public bool IsValidIn(GatewaySettings current) => ReferenceEquals(current, Settings) || Token switch
    {
        null when Scopes == GatewayScopes.Read && current.OpenRead => true,
        null => !current.HasCredentials && (Scopes != GatewayScopes.Read || !Settings.OpenRead),
        _ when !Settings.HasCredentials => !current.HasCredentials,   // the generated token
        { Hash: [] } => current.JwtSecret is { } secret && secret.Bytes.SequenceEqual(Settings.JwtSecret!.Bytes),
        { Hash: var hash } =>
            current.Tokens.LastOrDefault(t => t.Hash.AsSpan().SequenceEqual(hash))?.Scopes.HasFlag(Scopes) == true,
    };
}
