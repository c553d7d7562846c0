using System.Data.Common;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Telemetry;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Hosting;

/// <summary>The middleware that applies to every route.</summary>
public sealed class MiddlewareTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Failure_after_the_response_has_started_aborts_the_connection(bool started)
    {
        Connection connection = new();
        DefaultHttpContext context = new();
        context.Features.Set<IHttpRequestLifetimeFeature>(connection);
        if (started) context.Features.Set<IHttpResponseFeature>(new Started());
        using CallerMetrics metrics = new();
        ProblemMiddleware middleware = new(
            _ => throw new IOException("the disk"), metrics,
            new Outages(TimeProvider.System), NullLogger<ProblemMiddleware>.Instance);

        await middleware.InvokeAsync(context);

        Assert.Equal(started, connection.IsCut);
        if (!started) Assert.Equal(StatusCodes.Status503ServiceUnavailable, context.Response.StatusCode);
    }

    [Fact]
    public async Task Request_that_the_stopping_server_aborts_is_not_logged_as_an_error()
    {
        Connection connection = new();
        DefaultHttpContext context = new();
        context.Features.Set<IHttpRequestLifetimeFeature>(connection);
        using CallerMetrics metrics = new();
        FakeLogger<ProblemMiddleware> log = new();
        ProblemMiddleware middleware = new(
            _ => throw new TaskCanceledException("The request was aborted", new ConnectionAbortedException()), metrics,
            new Outages(TimeProvider.System), log);

        await middleware.InvokeAsync(context);

        Assert.Empty(log.Collector.GetSnapshot());
        Assert.True(connection.IsCut);
    }

    [Fact]
    public async Task Disconnect_that_a_flush_finds_before_the_request_is_canceled_is_not_logged_as_an_error()
    {
        Pipe body = new();
        await body.Reader.CompleteAsync();
        using CallerMetrics metrics = new();
        FakeLogger<ProblemMiddleware> log = new();
        ProblemMiddleware middleware = new(
            context => BlockPages.FlushAsync(body.Writer, context.RequestAborted).AsTask(), metrics,
            new Outages(TimeProvider.System), log);

        await middleware.InvokeAsync(new DefaultHttpContext());

        Assert.Empty(log.Collector.GetSnapshot());
    }

    [Theory]
    [InlineData(typeof(TimeoutException), 503)]
    [InlineData(typeof(IOException), 503)]
    [InlineData(typeof(DatabaseAway), 503)]
    [InlineData(typeof(InvalidOperationException), 500)]
    public async Task Transient_failure_returns_503_and_other_failures_return_500(Type exception, int status)
    {
        using CallerMetrics metrics = new();
        DefaultHttpContext context = new();
        ProblemMiddleware middleware = new(
            _ => throw (Exception)Activator.CreateInstance(exception)!, metrics,
            new Outages(TimeProvider.System), NullLogger<ProblemMiddleware>.Instance);

        await middleware.InvokeAsync(context);

        Assert.Equal(status, context.Response.StatusCode);
    }

    [Theory]
    [InlineData("POST", false, false, "Audit: local caller () called POST /v1/some: 200")]
    [InlineData("GET", false, false, null)]
    [InlineData("POST", true, false, null)]
    [InlineData("POST", true, true, "Audit: local caller () called POST /v1/some admin_one opp2p_two: 200")]
    public async Task Audit_log_records_only_mutating_REST_requests_and_JSON_RPC_calls(
        string method, bool isRpc, bool changed, string? line)
    {
        FakeLogger<AuditLog> log = new();
        DefaultHttpContext context = new();
        context.Request.Method = method;
        context.Request.Path = "/v1/some";
        context.SetEndpoint(new RouteEndpoint(
            static _ => Task.CompletedTask, RoutePatternFactory.Parse("/"), 0,
            isRpc ? new EndpointMetadataCollection(new RpcReadsByPost()) : EndpointMetadataCollection.Empty, null));
        AuditLog middleware = new(
            c =>
            {
                if (changed) c.Items[RpcReadsByPost.Changed] = new List<string> { "admin_one", "opp2p_two" };
                return Task.CompletedTask;
            },
            log);

        await middleware.InvokeAsync(context);

        Assert.Equal(line is null ? [] : [line], log.Messages());
    }

    [Fact]
    public async Task OTLP_export_log_omits_the_endpoints_secrets()
    {
        FakeLogger<OtlpExport> log = new();
        using OtlpExport export = new(new Uri("http://user:secret@127.0.0.1:1/secret?key=secret"), "1", log);

        await export.StartingAsync(TestContext.Current.CancellationToken);

        Assert.EndsWith("http://127.0.0.1:1", Assert.Single(log.Messages()), StringComparison.Ordinal);
    }

    private sealed class DatabaseAway : DbException;

    private sealed class Connection : IHttpRequestLifetimeFeature
    {
        public bool IsCut { get; private set; }

        public CancellationToken RequestAborted { get; set; }

        public void Abort() => IsCut = true;
    }

    private sealed class Started : HttpResponseFeature
    {
        public override bool HasStarted => true;
    }
}
