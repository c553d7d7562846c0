using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Cli.Sidecar;

/// <summary>Runs the sidecar's pollers and servers. Requests are served from memory, so none waits for a gateway.</summary>
internal static class SidecarHost
{
    public const int RequestBytesMax = 16 << 10;

    private const int ConnectionsMax = 256;

    private static readonly TimeSpan PollPeriod = TimeSpan.FromSeconds(1);

    public static async Task<int> RunAsync(SidecarSettings settings, TimeProvider time, CancellationToken stop)
    {
        using JsonRpcClient rpc = new(time);
        using HttpClient http = new(new OutboundHttpHandler(time));
        SidecarLog log = new(time);
        LocalClient client = new(rpc, settings.Rpc);
        SidecarGateways gateways = new(settings, rpc, http, log, time);
        SidecarProbes probes = new(settings, client, gateways, new SidecarStateFile(settings, log), log, time);
        OpNodeView view = new(client, gateways);

        await using WebApplication? own = await ListenAsync("--listen", settings.Listen, probes.HandleAsync);
        await using WebApplication? opNode =
            await ListenAsync("--op-node-listen", settings.OpNodeListen, new OpNodeRpc(view).HandleAsync);
        await using WebApplication? metrics =
            await ListenAsync("--metrics-listen", settings.MetricsListen, new OpNodeMetrics(view).HandleAsync);
        await Console.Out.WriteLineAsync(own!.Urls.First(), CancellationToken.None);

        List<Task> polls = [PollAsync(probes.PollClientAsync), PollAsync(probes.PollGatewaysAsync)];
        if (opNode is not null || metrics is not null)
            polls.AddRange(PollAsync(view.PollClientAsync), PollAsync(view.PollGatewaysAsync));
        await Task.WhenAll(polls);
        return ExitCode.Done;

        Task PollAsync(Func<CancellationToken, Task> poll) => Loop.RunPeriodicAsync(
            PollPeriod, time, token => GarbageLimit.ApplyAfterAsync(poll(token)), e => log.Report("Poll failed", $"{e}"), stop);
    }

    /// <summary>Starts a server for one port, so that the callers of another port cannot use up its connections.</summary>
    private static async Task<WebApplication?> ListenAsync(string flag, IPEndPoint? endPoint, RequestDelegate handler)
    {
        if (endPoint is null) return null;
        WebApplicationBuilder builder =
            WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "opsync" });
        builder.Services.AddSingleton<IHostLifetime, CommandLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = ConnectionsMax;
            kestrel.Limits.MaxRequestBodySize = RequestBytesMax;
            kestrel.Listen(endPoint);
        });
        WebApplication app = builder.Build();
        app.Run(context => GarbageLimit.ApplyAfterAsync(handler(context)));
        try
        {
            await app.StartAsync();
            return app;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await app.DisposeAsync();
            throw new CommandFailedException(
                $"Cannot listen on {endPoint}: {e.GetBaseException().Message}. Free that address, or change {flag}.", e);
        }
    }
}
