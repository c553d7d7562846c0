using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Problems;

/// <summary>Converts exceptions, and error responses without a body, to problem documents.</summary>
internal sealed class ProblemMiddleware(
    RequestDelegate next, CallerMetrics metrics, Outages outages, ILogger<ProblemMiddleware> log)
{
    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            await next(context);
        }
        catch (OperationCanceledException e) when (
            context.RequestAborted.IsCancellationRequested || e.GetBaseException() is ConnectionAbortedException)
        {
            // The client has disconnected, or the server is stopping. A read of the body fails before the token is canceled.
            context.Abort();
            return;
        }
        catch (BadHttpRequestException e)
        {
            ServerRefusals.Count(metrics, e.StatusCode);
            await Problem.WriteAsync(context, e.StatusCode, Problem.CodeOf(e.StatusCode), BadRequestText.Of(context.Request, e));
            return;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            if (e is not OutageException) Log.Unavailable(log, context.Request.Path, e);
            string cause = e.GetBaseException() is InvalidOperationException
                ? "A silo cannot serve this request. See the OpSync log for details."
                : "The service did not respond in time.";
            await FailAsync(context, StatusCodes.Status503ServiceUnavailable, "unavailable", outages.Explain(e) ?? cause);
            return;
        }
        catch (Exception e)
        {
            Log.Failed(log, context.Request.Path, e);
            await FailAsync(
                context, StatusCodes.Status500InternalServerError, "internal", "Internal error. See the OpSync log for details.");
            return;
        }

        HttpResponse response = context.Response;
        if (response.StatusCode == StatusCodes.Status504GatewayTimeout)
            metrics.Refused(nameof(GatewayLimits.RequestTimeout), Caller.Of(context));
        if (response.StatusCode >= 400 && !response.HasStarted && response.ContentType is null && response.ContentLength is null)
        {
            await Problem.WriteAsync(
                context, response.StatusCode, Problem.CodeOf(response.StatusCode),
                WithOutcome(context, response.StatusCode, DetailOf(context.Request, response.StatusCode)));
        }
    }

    /// <summary>Writes a problem, or aborts a started response so that a failed stream does not appear complete.</summary>
    private static Task FailAsync(HttpContext context, int status, string code, string detail)
    {
        if (!context.Response.HasStarted) return Problem.WriteAsync(context, status, code, WithOutcome(context, status, detail));
        context.Abort();
        return Task.CompletedTask;
    }

    /// <summary>A write that timed out may still commit, and a command with several steps may have completed some.</summary>
    private static string WithOutcome(HttpContext context, int status, string detail)
    {
        bool isRead = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method)
            || context.GetEndpoint()?.Metadata.GetMetadata<RpcReadsByPost>() is not null;
        return isRead || status < StatusCodes.Status500InternalServerError ? detail : $"{detail} {Problem.OutcomeUnknown}";
    }

    private static string DetailOf(HttpRequest request, int status) => status switch
    {
        400 =>
            BadRequestText.OfQuery(request) ?? "The request contains an invalid value; see /openapi/v1.json.",
        404 => "Route not found; see /openapi/v1.json.",
        405 => "This route does not support the HTTP method; see /openapi/v1.json.",
        415 => "Send a body of type application/json.",
        504 => "The request timed out.",
        _ => "The request failed.",
    };
}
