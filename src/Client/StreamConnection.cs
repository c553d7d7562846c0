using System.IO.Compression;
using System.Net;
using System.Text;

namespace OpSync.Client;

/// <summary>One HTTP request for a stream. It reads only on demand, so a slow caller slows the gateway down.</summary>
internal sealed class StreamConnection(
    HttpClient http, Uri url, int lineBytesMax, TimeProvider time, CancellationToken cancellationToken) : IDisposable
{
    /// <summary>The gateway sends a record at least every 15 s.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);

    private const string MediaType = "application/x-ndjson";
    private const string Zstd = "zstd";
    private const int ProblemBytesMax = 64 << 10;

    /// <summary>RFC 9659 limits the window of an HTTP response to 8 MiB.</summary>
    private static readonly ZstandardDecompressionOptions DecoderOptions = new() { MaxWindowLog2 = 23 };

    private readonly LineBuffer _lines = new(lineBytesMax);
    private readonly long _openedAt = time.GetTimestamp();
    private HttpResponseMessage? _response;
    private Stream? _body;

    public TimeSpan Age => time.GetElapsedTime(_openedAt);

    /// <summary>Returns the next record. Every failure becomes a <see cref="WireRecord.Failure"/>, which is the last.</summary>
    public async Task<WireRecord> ReadAsync()
    {
        try
        {
            Stream body = _body ?? await WithTimeoutAsync(OpenAsync).ConfigureAwait(false);
            WireRecord? record;
            while ((record = TakeRecord()) is null)
            {
                int count = await WithTimeoutAsync(token => body.ReadAsync(_lines.GetFreeSpace(), token)).ConfigureAwait(false);
                if (count == 0) throw OpSyncException.ConnectionFailed("it was closed before the end of the stream");
                _lines.Advance(count);
            }

            return record;
        }
        catch (OpSyncException e)
        {
            return new WireRecord.Failure(e);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidDataException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new WireRecord.Failure(Explain(e));
        }
    }

    public void Dispose()
    {
        _body?.Dispose();
        _response?.Dispose();
    }

    private static OpSyncException Explain(Exception e) => e switch
    {
        OperationCanceledException => OpSyncException.ConnectionFailed("timed out waiting for data", cause: e),
        InvalidDataException => OpSyncException.ConnectionFailed("the compressed response is cut off or damaged", cause: e),
        _ when !TemporaryErrors.IsTemporary(e) =>
            OpSyncException.ConnectionFailed(e.GetBaseException().Message, canRetry: false, e),
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            OpSyncException.ConnectionFailed(e.GetBaseException().Message, cause: e),
        _ => OpSyncException.ConnectionFailed(e.Message, cause: e),
    };

    private WireRecord? TakeRecord()
    {
        while (_lines.TryTakeLine(out ReadOnlySpan<byte> line))
        {
            if (!line[Ascii.Trim(line)].IsEmpty) return WireRecord.Parse(line);
        }

        return null;
    }

    /// <summary>Limits each wait separately, so that neither a large block nor the caller's own work causes a timeout.</summary>
    private async Task<T> WithTimeoutAsync<T>(Func<CancellationToken, ValueTask<T>> wait)
    {
        using CancellationTokenSource timeout = new(IdleTimeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        return await wait(either.Token).ConfigureAwait(false);
    }

    private async ValueTask<Stream> OpenAsync(CancellationToken token)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, url)
        {
            Version = http.DefaultRequestVersion,
            VersionPolicy = http.DefaultVersionPolicy,
        };

        // On loopback, compression would only cost CPU time. The caller's own header takes precedence.
        if (!url.IsLoopback && http.DefaultRequestHeaders.AcceptEncoding.Count == 0)
            request.Headers.AcceptEncoding.ParseAdd(Zstd);
        _response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, token).ConfigureAwait(false);
        _body = await _response.Content.ReadAsStreamAsync(token).ConfigureAwait(false);
        if (_response.Content.Headers.ContentEncoding.Contains(Zstd, StringComparer.OrdinalIgnoreCase))
            _body = new ZstandardStream(_body, DecoderOptions, leaveOpen: false);
        if (_response.StatusCode == HttpStatusCode.OK)
        {
            if (_response.Content.Headers.ContentType?.MediaType == MediaType) return _body;
            throw OpSyncException.InvalidResponse($"its type is not {MediaType}. Check the gateway's URL");
        }

        byte[] problem = new byte[ProblemBytesMax];
        int length = await _body.ReadAtLeastAsync(problem, problem.Length, throwOnEndOfStream: false, token)
            .ConfigureAwait(false);
        OpSyncException error = OpSyncException.OfResponse((int)_response.StatusCode, problem.AsSpan(0, length));
        error.RetryAfter = _response.Headers.RetryAfter?.Delta;
        throw error;
    }
}
