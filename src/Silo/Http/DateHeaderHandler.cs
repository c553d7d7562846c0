namespace OpSync.Silo.Http;

/// <summary>Records the Date header of every HTTP response, to detect clock skew.</summary>
internal sealed class DateHeaderHandler(ClockSkewMonitor clock, HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        if (response.Headers.Date is { } date) clock.Record(request.RequestUri!.Authority, date);
        return response;
    }
}
