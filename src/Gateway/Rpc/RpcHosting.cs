using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Following;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc.Filters;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Rpc.Methods;
using OpSync.Gateway.Rpc.Sockets;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Rpc;

/// <summary>Adds Ethereum JSON-RPC to a web application. It needs grains in the same host, of a silo or of a client, and the
/// <see cref="GatewaySettings"/>.</summary>
public static class RpcHosting
{
    /// <summary>Size of the receipt cache in bytes.</summary>
    private const long ReceiptBytes = 16L << 20;

    /// <summary>Size of the sender cache in bytes: about 1,200 blocks of 150 transactions.</summary>
    private const long SenderBytes = 4L << 20;

    public static IServiceCollection AddOpSyncRpc(this IServiceCollection services)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(new ReceiptCache(ReceiptBytes));   // an in-process silo may have registered one
        services.AddSingleton(new SenderCache(SenderBytes));
        services.TryAddSingleton<CallerMetrics>();
        services.TryAddSingleton<CallerRateLimiter>();
        services.TryAddSingleton<GatewayChains>();
        services.AddNodeViews();
        services.TryAddSingleton<IPayloadReader, GrainPayloadReader>();
        services.AddSingleton<PayloadSource>();
        services.AddSingleton<HeadsReportCache>();
        services.AddSingleton<ChainFollowers>();
        services.AddSingleton<HeadFeeds>();
        services.AddSingleton<RpcBudgets>();
        services.AddSingleton<OnDemandBlocks>();
        services.AddSingleton<LatestBlocks>();
        services.AddSingleton<BlockResolver>();
        services.AddSingleton<OldTransactions>();
        services.AddSingleton<RecentTransactions>();
        services.AddSingleton<ReceiptErrors>();
        services.AddSingleton<BlockLogs>();
        services.AddSingleton<DepositReceipts>();
        services.AddSingleton<LogSearch>();
        services.AddSingleton<ReceiptMethods>();
        services.AddSingleton<StateResolver>();
        services.AddSingleton<StateMethods>();
        services.AddSingleton<FilterRegistry>();
        services.AddSingleton<FilterMethods>();
        services.AddSingleton<FeeMethods>();
        services.AddSingleton<EthMethods>();
        services.AddSingleton<OptimismMethods>();
        services.AddSingleton<PeerAdminMethods>();
        services.AddSingleton<PeerMethods>();
        services.AddSingleton<AdminMethods>();
        services.AddSingleton<SubscriptionMethods>();
        services.AddSingleton<BatchReceiptPrefetcher>();
        services.AddSingleton<RpcServer>();
        services.AddSingleton<SocketServer>();
        services.AddSingleton<RpcEndpoint>();
        return services;
    }

    /// <summary>Enables WebSockets on the paths of <see cref="MapOpSyncRpc"/>. Must be called before routing.</summary>
    public static IApplicationBuilder UseOpSyncRpcSockets(this IApplicationBuilder app)
    {
        TimeSpan period = app.ApplicationServices.GetRequiredService<GatewaySettings>().RpcLimits.SocketPingPeriod;
        app.UseWebSockets(new WebSocketOptions { KeepAliveInterval = period, KeepAliveTimeout = period });
        return app.UseMiddleware<SocketRouting>();
    }

    /// <summary>
    /// Maps <c>POST /rpc/{chain}</c>, and for a single chain also <c>/rpc</c> and <c>/</c>, where wallets and scripts expect a
    /// node. The caller adds the authorization policy; mutating methods check <see cref="Policies.Admin"/> themselves.
    /// </summary>
    public static IEndpointConventionBuilder MapOpSyncRpc(this IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("");
        group.WithMetadata(new RpcReadsByPost()).WithTags("rpc");
        group.MapPost(
            "/rpc/{chain}",
            static (string chain, HttpContext context, RpcEndpoint endpoint) => endpoint.HandleAsync(context, chain))
            .WithName("callRpc")
            .WithSummary("Ethereum JSON-RPC call or batch. Also served at /rpc and / if there is only one chain.");
        foreach (string path in (string[])["/rpc", "/"])
        {
            group.MapPost(path, static (HttpContext context, RpcEndpoint endpoint) => endpoint.HandleAsync(context, null))
                .ExcludeFromDescription();
        }

        return group;
    }
}
