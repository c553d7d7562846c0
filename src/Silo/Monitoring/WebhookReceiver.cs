using System.Net;
using System.Net.Http.Headers;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Silo.Http;

namespace OpSync.Silo.Monitoring;

/// <summary>Delivers notifications to one receiver, in order. A failing notification blocks those behind it.</summary>
/// <param name="url">The receiver's URL.</param>
/// <param name="keys">Per-server request headers.</param>
/// <param name="kind">The type of notification.</param>
internal sealed class WebhookReceiver(
    Uri url, ReloadableOptions<ServerHeaders> keys, NotificationKind kind, HttpMessageInvoker http, TimeProvider time,
    ILogger log)
{
    /// <summary>Timeout for one request.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan BackoffFirst = TimeSpan.FromSeconds(1), BackoffMax = TimeSpan.FromMinutes(5);

    private readonly Channel<(byte[][] Forms, long ToldAt)> _waiting = Channel.CreateBounded<(byte[][], long)>(
        new BoundedChannelOptions(kind.WaitingMax) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true });

    private TimeSpan _backoff;

    /// <summary>False from the first failure until the next successful delivery.</summary>
    public bool IsResponding => _backoff == default;

    /// <summary>The receiver's scheme and host, without parts that may be secret.</summary>
    private string Name => url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Queues a notification.</summary>
    /// <param name="formats">
    /// The notification in every supported format, most complete first; empty for a request without a body.
    /// </param>
    public void Add(byte[][] formats) => _waiting.Writer.TryWrite((formats, time.GetTimestamp()));

    /// <summary>Sends one notification immediately.</summary>
    /// <returns>The error, or null on success.</returns>
    public async Task<string?> TryAsync(byte[][] formats, CancellationToken stop) =>
        (await SendAsync(formats, stop).ConfigureAwait(false))?.Problem;

    /// <summary>Delivers queued notifications until canceled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        await foreach ((byte[][] formats, long queuedAt) in _waiting.Reader.ReadAllAsync(stop).ConfigureAwait(false))
        {
            while (await SendAsync(formats, stop).ConfigureAwait(false) is { } failure)
            {
                bool isFinal = failure.IsFinal && formats.Length > 0;   // the payload itself was rejected
                TimeSpan delay = isFinal ? default : NextBackoff(failure);
                if (isFinal || time.GetElapsedTime(queuedAt) + delay > kind.GiveUpAfter)
                {
                    if (formats.Length > 0) Log.IncidentNotDelivered(log, Name, failure.Problem);
                    break;
                }

                await Task.Delay(delay, time, stop).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns the next retry delay. The backoff doubles until a delivery succeeds.</summary>
    private TimeSpan NextBackoff(Refusal failure)
    {
        if (_backoff == default) Log.WebhookFailed(log, Name, kind.Name, failure.Problem);
        _backoff = new Backoff(BackoffFirst, BackoffMax).Next(_backoff);
        return failure.Wait > _backoff ? Shorter(failure.Wait, BackoffMax) : _backoff;
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <summary>
    /// Makes one delivery attempt. Some chat services reject unknown fields, so a rejected payload is resent in the next format.
    /// </summary>
    /// <returns>The failure, or null on success.</returns>
    private async Task<Refusal?> SendAsync(byte[][] formats, CancellationToken stop)
    {
        Refusal? first = null;
        foreach (byte[]? body in formats.Length > 0 ? formats : (byte[]?[])[null])
        {
            Refusal? failure = await SendAsync(body, stop).ConfigureAwait(false);
            if (failure is not { IsFinal: true }) return failure;
            first ??= failure;
        }

        return first;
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
            if (!response.IsSuccessStatusCode) return Refusal.Of(response);
            if (_backoff != default) Log.WebhookRecovered(log, Name, kind.Name);
            _backoff = default;
            return null;
        }
        catch (Exception e) when (
            e is HttpRequestException or IOException or OperationCanceledException && !stop.IsCancellationRequested)
        {
            return new Refusal(
                deadline.IsCancellationRequested
                    ? $"no answer within {ResponseTimeout.TotalSeconds:F0} s"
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
            (int)response.StatusCode is >= 300 and < 400 ? "it has moved: name its new address"
                : $"it answers with HTTP status {(int)response.StatusCode}",
            response.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.RequestEntityTooLarge
                or HttpStatusCode.UnprocessableEntity,
            response.Headers.RetryAfter?.Delta ?? default);
    }
}
