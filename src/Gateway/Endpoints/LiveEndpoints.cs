using System.IO.Pipelines;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Hosting;
using OpSync.Gateway.Live;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;

namespace OpSync.Gateway.Endpoints;

/// <summary>
/// Server-sent event routes. A new subscriber first receives the full state, preceded by a <c>reset</c> event. One that
/// reconnects with Last-Event-ID receives only the changes. EventSource polyfills cannot set that header and pass the ID in the
/// query instead. A subscriber that has received all events gets a <c>heartbeat</c> about once per second.
/// </summary>
internal static class LiveEndpoints
{
    private const string ContentType = "text/event-stream";
    private const int BatchMax = 64;

    public static void Map(IEndpointRouteBuilder routes)
    {
        Describe(routes.MapGet("/events", WatchServiceAsync)).WithName("watchService")
            .WithSummary("Streams events for every chain, range and peer.");
        Describe(routes.MapGet("/chains/{chain}/events", WatchChainAsync))
            .WithName("watchChain").WithSummary("Streams events for a chain, its ranges and its peers.");
        Describe(routes.MapGet("/ranges/{id}/events", WatchRangeAsync))
            .WithName("watchRange").WithSummary("Streams events for one range.");
    }

    private static RouteHandlerBuilder Describe(RouteHandlerBuilder route) => route
        .RequireAuthorization(Policies.Read).WithMetadata(new DisableRequestTimeoutAttribute()).WithTags("live")
        .Produces(200, contentType: ContentType).WithProblems(404, 429, 503);

    private static Task<IResult> WatchServiceAsync(
        string? lastEventId, HttpContext context, LiveFeeds feeds, IHostApplicationLifetime lifetime) =>
        StreamAsync(lastEventId, context, feeds, lifetime, LiveSubject.Service);

    private static Task<IResult> WatchChainAsync(
        string chain, string? lastEventId, HttpContext context, GatewayChains chains, LiveFeeds feeds,
        IHostApplicationLifetime lifetime) =>
        chains.Find(chain) is { } found
            ? StreamAsync(lastEventId, context, feeds, lifetime, new LiveSubject(found.ChainId, null))
            : Task.FromResult(ChainEndpoints.NoChain(chain));

    private static async Task<IResult> WatchRangeAsync(
        string id, string? lastEventId, HttpContext context, GatewayChains chains, IGrainFactory grains, LiveFeeds feeds,
        IHostApplicationLifetime lifetime) =>
        await RangeEndpoints.FindAsync(id, chains, grains) is { } report
            ? await StreamAsync(lastEventId, context, feeds, lifetime, new LiveSubject(report.ChainId, report.RangeId))
            : RangeEndpoints.NoRange(id);

    private static async Task<IResult> StreamAsync(
        string? lastEventId, HttpContext context, LiveFeeds feeds, IHostApplicationLifetime lifetime, LiveSubject subject)
    {
        if (HttpMethods.IsHead(context.Request.Method))
        {
            context.Response.ContentType = ContentType;
            return TypedResults.Empty;
        }

        Caller caller = Caller.Of(context);
        if (feeds.Slots.TryEnter(caller) is { } refusal) return Problem.Of(refusal.Status, "too-many-subscribers", refusal.Text);
        LiveFeed feed = feeds.Enter(subject);
        try
        {
            using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
                context.RequestAborted, lifetime.ApplicationStopping);
            string? last = context.Request.Headers["Last-Event-ID"].FirstOrDefault() ?? lastEventId;
            await SendAsync(context, feed, last, stop.Token);
        }
        catch (OperationCanceledException)
        {
            // The subscriber disconnected or the process is stopping.
        }
        finally
        {
            feed.Leave();
            feeds.Slots.Leave(caller);
        }

        return TypedResults.Empty;
    }

    private static async Task SendAsync(
        HttpContext context, LiveFeed feed, string? lastEventId, CancellationToken cancellationToken)
    {
        PipeWriter target = LiveResponse.Begin(context, ContentType);
        await target.WriteAsync("retry: 2000\n\n"u8.ToArray(), cancellationToken);
        long cursor = feed.Log.CursorOf(lastEventId);
        if (cursor == 0) await target.WriteAsync(LiveEvent.Reset, cancellationToken);
        byte[]? sentHeartbeat = null;
        while (!feed.HasFailed)
        {
            Task changed = feed.Log.Changed;   // capture before reading, so that no change is missed
            byte[]? heartbeat = feed.Heartbeat;   // also before reading, so that it follows the events that it describes
            LiveEvent[] events = feed.Log.After(cursor, BatchMax);
            foreach (LiveEvent one in events)
            {
                // This is the only point of backpressure from a slow reader.
                await target.WriteAsync(one.Frame, cancellationToken);
                cursor = one.Sequence;
            }

            if (events.Length > 0) continue;
            if (heartbeat is not null && heartbeat != sentHeartbeat) await target.WriteAsync(heartbeat, cancellationToken);
            sentHeartbeat = heartbeat;
            await changed.WaitAsync(cancellationToken);
        }
    }
}
