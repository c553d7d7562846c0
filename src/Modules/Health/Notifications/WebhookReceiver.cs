using System.Net;
using System.Net.Http.Headers;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Silo.Http;

namespace OpSync.Modules.Health.Notifications;

/// <summary>Delivers notifications to one receiver, and retries with exponential backoff.</summary>
/// <param name="url">The receiver's URL.</param>
/// <param name="keys">Per-server request headers.</param>
internal sealed class WebhookReceiver(
    Uri url, ReloadableOptions<ServerHeaders> keys, HttpMessageInvoker http, TimeProvider time, ILogger log)
{
    /// <summary>Timeout for one request.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The maximum is short enough that alerts do not expire in an Alertmanager that missed a request.</summary>
    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), IncidentOutbox.ResendInterval);

    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromMinutes(5);

    private readonly Channel<bool> _wake =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private TimeSpan _backoff;
    private (DateTimeOffset Date, long At)? _clock;

    /// <summary>The receiver's time, from the Date header of its latest response. Until there is one, the local time.</summary>
    public DateTimeOffset Now => _clock is var (date, at) ? date + time.GetElapsedTime(at) : time.GetUtcNow();

    /// <summary>False from the first failure until the next successful delivery.</summary>
    public bool IsResponding => _backoff == default;

    /// <summary>The receiver's scheme and host, without parts that may be secret.</summary>
    private string Name => url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Signals that the outbox may have a notification.</summary>
    public void Wake() => _wake.Writer.TryWrite(true);

    /// <summary>Sends one notification immediately.</summary>
    /// <returns>The error, or null on success.</returns>
    public async Task<string?> TryAsync(byte[][] formats, CancellationToken stop) =>
        (await SendAsync(formats, stop).ConfigureAwait(false)).Failure?.Problem;

    /// <summary>Delivers the notifications of an outbox until canceled.</summary>
    public async Task RunAsync(IOutbox outbox, CancellationToken stop)
    {
        while (await _wake.Reader.ReadAsync(stop).ConfigureAwait(false))
        {
            while (outbox.Next() is { } next)
            {
                (byte[]? accepted, Refusal? failure) = await SendAsync(next.Formats, stop).ConfigureAwait(false);
                if (failure is null)
                {
                    if (_backoff != default) Log.WebhookRecovered(log, Name, outbox.Name);
                    _backoff = default;
                    next.OnDone(accepted);
                }
                else if (failure.IsFinal && next.Formats.Any())   // the payload itself was rejected
                {
                    Log.IncidentNotDelivered(log, Name, failure.Problem);
                    next.OnDone(null);
                }
                else
                {
                    if (_backoff == default) Log.WebhookFailed(log, Name, outbox.Name, failure.Problem);
                    _backoff = Retry.Next(_backoff);
                    TimeSpan requested = failure.Wait < RetryAfterMax ? failure.Wait : RetryAfterMax;
                    await Task.Delay(requested > _backoff ? requested : _backoff, time, stop).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>
    /// Makes one delivery attempt. Some chat services reject unknown fields, so a rejected payload is resent in the next format.
    /// </summary>
    private async Task<(byte[]? Accepted, Refusal? Failure)> SendAsync(IEnumerable<byte[]> formats, CancellationToken stop)
    {
        Refusal? first = null;
        foreach (byte[]? body in formats.DefaultIfEmpty())
        {
            Refusal? failure = await SendAsync(body, stop).ConfigureAwait(false);
            if (failure is not { IsFinal: true }) return (failure is null ? body : null, failure);
            first ??= failure;
        }

        return (null, first);
    }

    private async Task<Refusal?> SendAsync(byte[]? body, CancellationToken stop)
    {
        using CancellationTokenSource deadline = new(ResponseTimeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, stop);
        using HttpRequestMessage request = new(body is null ? HttpMethod.Get : HttpMethod.Post, url);
        if (body is not null)
        {
            request.Content = new ByteArrayContent(body);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        foreach ((string name, string value) in keys.CurrentValue.For(url, []))
            request.Headers.TryAddWithoutValidation(name, value);
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, either.Token).ConfigureAwait(false);
            if (response.Headers.Date is { } date) _clock = (date, time.GetTimestamp());
            return response.IsSuccessStatusCode ? null : Refusal.Of(response);
        }
        catch (Exception e) when (
            e is HttpRequestException or IOException or OperationCanceledException && !stop.IsCancellationRequested)
        {
            return new Refusal(
                deadline.IsCancellationRequested
                    ? $"no response within {ResponseTimeout.TotalSeconds:F0} s"
                    : ConnectionErrorMessages.Describe(e));
        }
    }

    /// <summary>A failed delivery.</summary>
    /// <param name="Problem">Description for the log, without remote text.</param>
    /// <param name="IsFinal">True if the receiver will never accept this payload.</param>
    /// <param name="Wait">The receiver's Retry-After delay.</param>
    private sealed record Refusal(string Problem, bool IsFinal = false, TimeSpan Wait = default)
    {
        public static Refusal Of(HttpResponseMessage response) => new(
            (int)response.StatusCode is >= 300 and < 400 ? "the URL redirects; configure the new URL"
                : $"HTTP status {(int)response.StatusCode}",
            response.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.RequestEntityTooLarge
                or HttpStatusCode.UnprocessableEntity,
            response.Headers.RetryAfter?.Delta ?? default);
    }
}
