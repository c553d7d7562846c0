using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace OpSync.Gateway.Security;

/// <summary>
/// Skips authorization for requests that match no route, so that they get 404, 405 or 415. Routes are not secret, and a
/// missing-scope error would be misleading for a misspelled path or a missing content type.
/// </summary>
internal sealed class RoutedAuthorization : IAuthorizationMiddlewareResultHandler
{
    private readonly AuthorizationMiddlewareResultHandler _routed = new();

    public Task HandleAsync(
        RequestDelegate next, HttpContext context, AuthorizationPolicy policy, PolicyAuthorizationResult authorizeResult) =>
        IsRouted(context) ? _routed.HandleAsync(next, context, policy, authorizeResult) : next(context);

    /// <summary>
    /// True if the request matches a gateway route. Other requests have no endpoint, or one that only returns an error.
    /// </summary>
    public static bool IsRouted(HttpContext context) => context.GetEndpoint() is RouteEndpoint;
}
