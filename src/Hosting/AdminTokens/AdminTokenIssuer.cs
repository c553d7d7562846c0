using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
using OpSync.Gateway;
using OpSync.Gateway.Security;

namespace OpSync.Hosting.AdminTokens;

/// <summary>Generates the admin token of a gateway without credentials, and keeps its files while the token is valid.</summary>
/// <remarks>
/// Each start has a new token, and its files exist only while this process holds their addresses. A program that listens there
/// earlier or later therefore never receives a valid token.
/// </remarks>
internal sealed class AdminTokenIssuer : IDisposable
{
    private readonly List<(AdminTokenFile File, IDisposable Lock)> _files = [];
    private readonly GeneratedToken _generated;
    private readonly IDisposable? _reloads;

    private AdminTokenIssuer(WebApplication app, AdminTokenStore store)
    {
        IOptionsMonitor<GatewaySettings> settings = app.Services.GetRequiredService<IOptionsMonitor<GatewaySettings>>();
        _generated = app.Services.GetRequiredService<GeneratedToken>();
        Issue(app.Urls, store, app.Services.GetRequiredService<ILogger<AdminTokenIssuer>>());
        app.Lifetime.ApplicationStopping.Register(Revoke);   // runs before the addresses are released
        _reloads = settings.OnChange((_, _) => RevokeIfReplaced());
        RevokeIfReplaced();

        void RevokeIfReplaced()
        {
            if (settings.CurrentValue.HasCredentials) Revoke();
        }
    }

    /// <summary>The link that signs the dashboard in; null if there is no token.</summary>
    public string? SignInLink
    {
        get
        {
            lock (_files) return _files.Count > 0 ? _files[0].File.SignInLink : null;
        }
    }

    /// <summary>Issues the token of an application that has started to listen.</summary>
    /// <returns>Null if the application needs no generated token.</returns>
    public static AdminTokenIssuer? Start(WebApplication app, AdminTokenStore store) =>
        app.Services.GetService<GatewaySettings>() is { HasCredentials: false, OpenAdmin: false }
            ? new AdminTokenIssuer(app, store)
            : null;

    public void Dispose()
    {
        _reloads?.Dispose();
        Revoke();
    }

    private void Issue(IEnumerable<string> urls, AdminTokenStore store, ILogger log)
    {
        (string token, byte[] hash) = TokenRegistry.Create();
        Redactor.Register(token);
        _generated.Accept(hash);
        try
        {
            foreach (IPEndPoint address in urls.SelectMany(static url => AdminTokenStore.AddressesOf(new Uri(url))))
            {
                (string path, IDisposable held) = store.Create(address, token);
                _files.Add((new AdminTokenFile(path, address, token), held));
                LogMessages.AdminTokenCreated(log, path);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Revoke();
            LogMessages.AdminTokenFailed(log, e.Message);
        }
    }

    private void Revoke()
    {
        lock (_files)
        {
            foreach ((AdminTokenFile file, IDisposable held) in _files)
            {
                held.Dispose();
                file.Delete();
            }

            _files.Clear();
            _generated.Revoke();
        }
    }
}
