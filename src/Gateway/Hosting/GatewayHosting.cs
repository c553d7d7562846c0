using System.Diagnostics;
using System.Net;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Cors.Infrastructure;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Net.Http.Headers;
using OpSync.Contracts;
using OpSync.Gateway.Dashboard;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Json;
using OpSync.Gateway.Live;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Hosting;

/// <summary>The composition root of the gateway. It needs grains in the same host: of a silo, or of a client.</summary>
public static class GatewayHosting
{
    /// <summary>
    /// Only text is compressed. Binary blocks are already compressed or deliberately requested raw, and events must not be
    /// delayed.
    /// </summary>
    private static readonly string[] CompressedTypes =
    [
        BlockFormats.Json, BlockFormats.Header, BlockFormats.Lines, Problem.ContentType,
        "text/plain", "text/html", "text/css", "text/javascript", "image/svg+xml",
    ];

    /// <summary>
    /// Idle connection timeout. Exceeds the 10 minutes used by load balancers, because closing first could fail an in-flight
    /// request.
    /// </summary>
    private static readonly TimeSpan KeepAlive = TimeSpan.FromSeconds(620);

    /// <summary>How long a browser may cache a CORS preflight response.</summary>
    private static readonly TimeSpan PreflightAge = TimeSpan.FromMinutes(10);

    /// <summary>Adds the gateway's services and its HTTP server to an empty web application builder.</summary>
    /// <exception cref="ArgumentException">The settings would open a gateway without credentials to other machines.</exception>
    public static WebApplicationBuilder AddOpSyncGateway(this WebApplicationBuilder builder, GatewaySettings settings)
    {
        if (!settings.HasCredentials && settings.Listen.FirstOrDefault(e => !IPAddress.IsLoopback(e.Address)) is { } open)
        {
            throw new ArgumentException(
                $"Without a token the gateway listens on loopback only, not on {open}.", nameof(settings));
        }

        IServiceCollection services = builder.Services;
        services.AddSingleton<Outages>();
        if (settings.Cluster is { } cluster)
        {
            GatewayOrleans.Add(builder, cluster);
            services.AddHostedService<OutageMonitor>();
            services.AddSingleton<LocalGateway>();
            services.AddHostedService<GatewayReporter>();
            ClusterStreamDirectory.AddTo(services);
        }

        services.TryAddSingleton(TimeProvider.System);
        ReloadableOptions<GatewaySettings> current = new(settings);
        current.AddTo(services);
        services.AddSingleton(settings.Limits);
        services.AddSingleton<GatewayChains>();
        services.AddSingleton<ChainViewCache>();
        services.AddSingleton<HealthSummaryCache>();
        services.AddSingleton<StateReportCache>();
        services.AddSingleton<GatewayClock>();
        services.AddSingleton<HealthProbes>();
        services.AddNodeViews();
        services.AddSingleton<IdempotencyCache>();
        services.AddSingleton<LiveSource>();
        services.AddSingleton<LiveFeeds>();
        services.AddSingleton<LocalStreamDirectory>();
        services.TryAddSingleton<IStreamDirectory>(static s => s.GetRequiredService<LocalStreamDirectory>());
        services.AddSingleton<BlockPages>();
        services.AddSingleton<BlockDownload>();
        services.AddSingleton<ChainStream>();
        services.AddSingleton<StreamResources>();
        services.AddSingleton<BlockLoader>();
        services.AddSingleton<StoredHeads>();
        services.AddSingleton(new CallerBudget(() => current.CurrentValue.Limits.BlockBytes));
        services.AddSingleton<PrometheusScrape>();
        services.AddSingleton<FleetMetrics>();
        services.AddSingleton<TokenMetrics>();
        services.AddSingleton<GatewayMetrics>();
        OtlpExport.AddTo(services, settings.OtlpEndpoint, settings.Version);
        if (settings.OtlpEndpoint is not null) services.AddHostedService<ChainMetricsCollector>();
        services.AddOpSyncRpc();

        services.ConfigureHttpJsonOptions(static o =>
        {
            // As strict as the generated code: a misspelled member is an error, not a default.
            IJsonTypeInfoResolver resolver = RedactedJson.Resolver.WithAddedModifier(HeightJsonConverter.Apply);
            o.SerializerOptions.TypeInfoResolverChain.Insert(0, resolver);
            o.SerializerOptions.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
            o.SerializerOptions.NumberHandling = JsonNumberHandling.Strict;
            o.SerializerOptions.RespectNullableAnnotations = true;
            o.SerializerOptions.PropertyNameCaseInsensitive = false;
            o.SerializerOptions.AllowDuplicateProperties = false;
            o.SerializerOptions.MaxDepth = GatewayJson.DepthMax;
        });
        services.AddRoutingCore();
        services.AddCors(o => o.AddDefaultPolicy(p => Configure(p, settings.CorsOrigins)));
        services.AddSingleton<IResponseCompressionProvider, ResponseEncodings>();
        services.AddResponseCompression(static o =>
        {
            o.Providers.Add<GzipCompressionProvider>();
            o.MimeTypes = CompressedTypes;
        });

        // Throw so that the response can describe the error instead of being a bare 400.
        services.Configure<RouteHandlerOptions>(static o => o.ThrowOnBadRequest = true);
        services.AddOpenApi("v1", GatewayOpenApi.Configure);

        // Register only the core: full authentication would store cookie keys in the home directory, and no cookies are used.
        services.AddAuthenticationCore(static o => o.DefaultScheme = BearerHandler.SchemeName);
        services.AddWebEncoders();
        services.AddSingleton<GeneratedToken>();
        new AuthenticationBuilder(services).AddScheme<AuthenticationSchemeOptions, BearerHandler>(BearerHandler.SchemeName, null);
        builder.Logging.AddFilter(typeof(BearerHandler).FullName, LogLevel.Warning);   // its base class logs every invalid token
        services.AddAuthorizationBuilder()
            .AddPolicy(Policies.Read, p => p.RequireClaim(BearerHandler.ScopeClaim, Policies.Read))
            .AddPolicy(Policies.Sync, p => p.RequireClaim(BearerHandler.ScopeClaim, Policies.Sync))
            .AddPolicy(Policies.Admin, p => p.RequireClaim(BearerHandler.ScopeClaim, Policies.Admin))
            .AddPolicy(Policies.SyncOrAdmin, p => p.RequireClaim(BearerHandler.ScopeClaim, Policies.Sync, Policies.Admin))
            .SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireClaim(BearerHandler.ScopeClaim, Policies.Admin).Build());
        services.AddSingleton<IAuthorizationMiddlewareResultHandler, RoutedAuthorization>();
        services.AddSingleton<CallerMetrics>();
        services.AddSingleton<CallerRateLimiter>();
        services.AddRequestTimeouts(o => o.DefaultPolicy = new RequestTimeoutPolicy { Timeout = settings.Limits.RequestTimeout });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(k => Configure(k, current));
        return builder;
    }

    /// <summary>Configures the pipeline and maps all routes. Call it once, after the application is built.</summary>
    public static WebApplication UseOpSyncGateway(this WebApplication app)
    {
        GatewaySettings settings = app.Services.GetRequiredService<GatewaySettings>();

        // Create eagerly, so that no measurement is missed.
        _ = app.Services.GetRequiredService<GatewayClock>();
        _ = app.Services.GetRequiredService<RpcEndpoint>();
        _ = ServerRefusals.Watch(
            app.Services.GetRequiredService<DiagnosticListener>(), app.Services.GetRequiredService<CallerMetrics>());
        app.UseMiddleware<PathKeys>();   // before anything that logs paths
        app.UseMiddleware<RequestSpans>();
        app.UseMiddleware<ProblemMiddleware>();
        app.UseMiddleware<SecurityHeaders>();

        // Load balancer probes use HTTP/1.0 without a Host header. Browsers, which this guard is for, always send one.
        app.UseWhen(static c => c.Request.Headers.Host.Count > 0, static b => b.UseMiddleware<HostGuard>());
        app.UseOpSyncRpcSockets();
        app.UseRouting();
        if (settings.CorsOrigins.Count > 0) app.UseCors();
        app.UseResponseCompression();
        app.UseRequestTimeouts();
        app.UseAuthentication();
        app.UseMiddleware<RevocationGuard>();
        app.UseMiddleware<RateGuard>();
        app.UseMiddleware<ProbeRecorder>();
        app.UseAuthorization();
        app.UseMiddleware<AuditLog>();
        app.UseMiddleware<QueryGuard>();
        app.UseMiddleware<CharsetNormalizer>();
        app.UseMiddleware<BodyGuard>();

        RouteGroupBuilder routes = app.MapGroup("").WithHead();
        RouteGroupBuilder v1 = routes.MapGroup("/v1");
        ((IEndpointConventionBuilder)v1).Add(QueryGuard.Describe);
        StatusEndpoints.Map(v1);
        MonitoringEndpoints.Map(v1);
        ChainEndpoints.Map(v1);
        StoreEndpoints.Map(v1);
        RangeEndpoints.Map(v1);
        TargetEndpoints.Map(v1);
        StateEndpoints.Map(v1);
        BlockEndpoints.Map(v1);
        StreamEndpoints.Map(v1);
        OpenStreamEndpoints.Map(v1);
        PeerEndpoints.Map(v1);
        SiloEndpoints.Map(v1);
        BlockedEndpoints.Map(v1);
        NodeEndpoints.Map(v1);
        NodeHealthEndpoint.Map(v1);
        FleetEndpoints.Map(v1);
        PairHeartbeatEndpoint.Map(v1);
        LiveEndpoints.Map(v1);
        HealthEndpoints.Map(routes);
        MetricsEndpoint.Map(routes);
        routes.MapOpSyncRpc().RequireAuthorization(Policies.Read);
        routes.MapOpSyncDashboard();
        routes.MapOpenApi("/openapi/v1.json").AllowAnonymous();
        app.Lifetime.ApplicationStarted.Register(() => Announce(app, settings));
        return app;
    }

    /// <summary>Logs the listen addresses, and warns if administration needs no token.</summary>
    private static void Announce(WebApplication app, GatewaySettings settings)
    {
        ILogger log = app.Services.GetRequiredService<ILogger<GatewaySettings>>();
        foreach (string address in app.Urls) Log.Listening(log, address);
        if (settings is { HasCredentials: false, OpenAdmin: true }) Log.OpenAdmin(log);
    }

    private static void Configure(CorsPolicyBuilder policy, IReadOnlyList<string> origins)
    {
        if (origins.Contains(GatewaySettings.EveryOrigin)) policy.AllowAnyOrigin();
        else policy.WithOrigins([.. origins]);
        policy.WithMethods(HttpMethods.Get, HttpMethods.Head, HttpMethods.Post, HttpMethods.Delete, HttpMethods.Patch)
            .AllowAnyHeader().SetPreflightMaxAge(PreflightAge)
            .WithExposedHeaders(
                HeaderNames.ETag, HeaderNames.Location, HeaderNames.RetryAfter,
                "OpSync-Block-Number", "OpSync-Block-Hash", "OpSync-First");
    }

    private static void Configure(KestrelServerOptions kestrel, ReloadableOptions<GatewaySettings> current)
    {
        GatewaySettings settings = current.CurrentValue;
        GatewayLimits limits = settings.Limits;
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxConcurrentUpgradedConnections = settings.RpcLimits.SocketsMax;
        kestrel.Limits.MaxRequestBodySize = limits.BodyBytesMax;
        kestrel.Limits.MaxRequestHeadersTotalSize = limits.HeaderBytesMax;
        kestrel.Limits.MaxRequestLineSize = 4 << 10;
        kestrel.Limits.MaxRequestHeaderCount = 64;
        kestrel.Limits.KeepAliveTimeout = KeepAlive;
        kestrel.Limits.RequestHeadersTimeout = limits.HeaderTimeout;
        kestrel.Limits.MinRequestBodyDataRate = new MinDataRate(bytesPerSecond: 240, gracePeriod: TimeSpan.FromSeconds(5));
        kestrel.Limits.MinResponseDataRate = new MinDataRate(bytesPerSecond: 240, gracePeriod: TimeSpan.FromSeconds(15));
        IServiceProvider services = kestrel.ApplicationServices;
        ILogger log = services.GetRequiredService<ILogger<GatewaySettings>>();
        int connectionsMax = int.MaxValue;
        if (FileLimit.Read() is { } files)
        {
            connectionsMax = FileLimit.ConnectionsOf(files);
            if (connectionsMax < limits.ConnectionsMax) Log.FewFiles(log, files, connectionsMax, limits.ConnectionsMax);
        }

        ConnectionGate gate = new(
            () => Math.Min(connectionsMax, current.CurrentValue.Limits.ConnectionsMax),
            services.GetRequiredService<CallerMetrics>(),
            services.GetRequiredService<TimeProvider>(), log);
        foreach (IPEndPoint endpoint in settings.Listen)
        {
            kestrel.Listen(endpoint, o =>
            {
                o.Protocols = HttpProtocols.Http1;
                o.Use(gate.Before);
                o.Use(new LostCallerGuard(limits.AcknowledgmentTimeout).Before);
            });
        }
    }
}
