using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>Checks a caller's permissions and records the admin methods that it calls.</summary>
/// <param name="context">The request; for a WebSocket, the upgrade request.</param>
internal sealed class RpcPermissions(HttpContext context)
{
    private readonly Lock _lock = new();   // WebSocket messages are handled concurrently
    private readonly List<string> _changes = [];
    private bool? _isAdmin;

    public async ValueTask<bool> IsAdminAsync() => _isAdmin ??=
        context.RequestServices.GetService<IAuthorizationService>() is { } authorization
        && (await authorization.AuthorizeAsync(context.User, context, Policies.Admin)).Succeeded;

    /// <summary>
    /// Returns whether the caller may invoke a mutating method, and if so records the method for the audit log.
    /// </summary>
    public async ValueTask<bool> MayChangeAsync(string method)
    {
        if (!await IsAdminAsync()) return false;
        lock (_lock)
        {
            if (!_changes.Contains(method)) _changes.Add(method);
            context.Items[RpcReadsByPost.Changed] = _changes;
        }

        return true;
    }

    /// <summary>Writes the recorded methods, if any, to the audit log and clears them.</summary>
    public void FlushAudit(Action write)
    {
        lock (_lock)
        {
            if (_changes.Count == 0) return;
            write();
            _changes.Clear();
            context.Items.Remove(RpcReadsByPost.Changed);
        }
    }
}
