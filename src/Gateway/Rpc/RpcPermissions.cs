using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>What the caller behind a connection may do, and which administrator's methods it called.</summary>
/// <param name="context">The request; of a WebSocket the one that opened it.</param>
internal sealed class RpcPermissions(HttpContext context)
{
    private readonly Lock _lock = new();   // messages of a WebSocket are answered side by side
    private readonly List<string> _changes = [];
    private bool? _isAdmin;

    public async ValueTask<bool> IsAdminAsync() => _isAdmin ??=
        context.RequestServices.GetService<IAuthorizationService>() is { } authorization
        && (await authorization.AuthorizeAsync(context.User, context, Policies.Admin)).Succeeded;

    /// <summary>Whether it may call a method that changes something. If it may, the method is remembered for the log.</summary>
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

    /// <summary>Has the log told of the methods that were called so far, if there are any, and forgets them.</summary>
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
