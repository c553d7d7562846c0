using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Security;

/// <summary>
/// Rejects requests intended for another OpSync instance or sent to a host name that is not allowed. IP addresses are always
/// allowed, because DNS rebinding requires a name.
/// </summary>
internal sealed class HostGuard(RequestDelegate next, IOptionsMonitor<GatewaySettings> monitor)
{
    /// <summary>
    /// Header with the peer ID of the instance that a command targets, in case another instance holds its port.
    /// </summary>
    public const string IdentityHeader = "OpSync-Service";

    public Task InvokeAsync(HttpContext context)
    {
        GatewaySettings settings = monitor.CurrentValue;
        string expected = context.Request.Headers[IdentityHeader].ToString();
        if (expected.Length > 0 && settings.Identity is { } own && own != expected)
        {
            return Problem.WriteAsync(
                context, StatusCodes.Status421MisdirectedRequest, "wrong-service",
                "The OpSync instance at this address is not the one in the configuration. "
                    + "Start that one, or select this one with "
                    + "--gateway URL.");
        }

        if (settings.Hosts.Count == 0 || IsAllowed(context.Request.Host.Host, settings)) return next(context);
        return Problem.WriteAsync(
            context, StatusCodes.Status421MisdirectedRequest, "wrong-host",
            "This gateway does not accept that host name. Allowed names are in the setting http.hosts.");
    }

    private static bool IsAllowed(string host, GatewaySettings settings) =>
        IPAddress.TryParse(host, out _) || LocalGuard.IsLoopback(host)
        || settings.Hosts.Contains(host.TrimEnd('.'), StringComparer.OrdinalIgnoreCase);
}
