using System.IO.Compression;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Reads a stream of JSON lines, and checks that it has every block and ends with success.</summary>
internal static class TextStream
{
    /// <param name="acceptEncoding">The request's <c>Accept-Encoding</c>, or null. If given, the response must use one.</param>
    /// <returns>The bytes of the body as it was sent.</returns>
    public static async Task<long> ReadAsync(
        GatewayClient gateway, BlockRange range, string format, string? acceptEncoding = null)
    {
        using CancellationTokenSource timeout = new(MeasuredProcess.PhaseTimeout);
        using HttpResponseMessage response = await gateway.GetAsync(
            $"/v1/chains/{GatewayClient.OldChain}/stream?from={range.First}&to={range.Last}&format={format}", acceptEncoding);
        await GatewayClient.RequireSuccessAsync(response);
        byte[] body = await response.Content.ReadAsByteArrayAsync(timeout.Token);
        using StreamReader lines = new(response.Content.Headers.ContentEncoding.SingleOrDefault() switch
        {
            "zstd" => new ZstandardStream(new MemoryStream(body), CompressionMode.Decompress),
            "gzip" => new GZipStream(new MemoryStream(body), CompressionMode.Decompress),
            null when acceptEncoding is null => (Stream)new MemoryStream(body),
            var other => throw new IOException($"The stream has the encoding '{other}'. Expected '{acceptEncoding}'."),
        });

        ulong blocks = 0;
        while (await lines.ReadLineAsync(timeout.Token) is { } line)
        {
            if (HasType(line, "block")) blocks++;
            else if (HasType(line, "end") && blocks == range.Count) return body.Length;
            else if (!HasType(line, "progress")) throw new IOException($"After {blocks} blocks of {range}, received {line}.");
        }

        throw new IOException($"The stream was cut off after {blocks} blocks of {range}.");
    }

    private static bool HasType(string line, string type) => line.StartsWith($"{{\"type\":\"{type}\"", StringComparison.Ordinal);
}
