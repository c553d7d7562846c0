using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OpSync.Gateway.Telemetry;

/// <summary>Counts requests that Kestrel itself rejects at one of the gateway's limits.</summary>
internal sealed class ServerRefusals(CallerMetrics metrics) : IObserver<KeyValuePair<string, object?>>
{
    /// <summary>Diagnostic event for a request that Kestrel rejected before it reached the application.</summary>
    private const string BadRequest = "Microsoft.AspNetCore.Server.Kestrel.BadRequest";

    /// <summary>Starts counting requests rejected for their request line or headers.</summary>
    /// <returns>A subscription that stops counting when disposed.</returns>
    public static IDisposable Watch(DiagnosticListener source, CallerMetrics metrics) =>
        source.Subscribe(new ServerRefusals(metrics), static name => name == BadRequest);

    /// <summary>Counts a request body that Kestrel rejected.</summary>
    public static void Count(CallerMetrics metrics, int status)
    {
        if (status == StatusCodes.Status413PayloadTooLarge) metrics.Refused(nameof(GatewayLimits.BodyBytesMax));
        else if (status == StatusCodes.Status408RequestTimeout) metrics.Refused(nameof(GatewayLimits.BodyTimeout));
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if ((value.Value as IFeatureCollection)?.Get<IBadRequestExceptionFeature>()?.Error is not BadHttpRequestException e)
            return;
        if (e.StatusCode is StatusCodes.Status431RequestHeaderFieldsTooLarge or StatusCodes.Status414UriTooLong)
            metrics.Refused(nameof(GatewayLimits.HeaderBytesMax));
        else if (e.StatusCode == StatusCodes.Status408RequestTimeout) metrics.Refused(nameof(GatewayLimits.HeaderTimeout));
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
