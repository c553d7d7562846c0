using System.IO.Compression;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.Extensions.Options;
using Microsoft.Net.Http.Headers;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Hosting;

/// <summary>Selects zstd for a caller that names it, while its encoder fits in the budget. Otherwise selects gzip.</summary>
/// <remarks>
/// The built-in zstd provider frees an encoder only if its response completes. Most streams end with a disconnect instead, and
/// the garbage collector does not see the native memory that their encoders would keep.
/// </remarks>
internal sealed class ResponseEncodings(
    IServiceProvider services, IOptions<ResponseCompressionOptions> options, IOptionsMonitor<GatewaySettings> settings)
    : ResponseCompressionProvider(services, options)
{
    /// <summary>Memory of one encoder with <see cref="EncoderOptions"/>, including its stream's buffer.</summary>
    public const int EncoderBytes = 576 << 10;

    private const string Zstd = "zstd";

    /// <summary>
    /// On recorded transactions, this takes two thirds of gzip's CPU time, and its output is 40% smaller. Negative levels are
    /// faster, but do not compress hex digits, so their output is larger than gzip's. A larger window gains 3% for more memory.
    /// </summary>
    private static readonly ZstandardCompressionOptions EncoderOptions = new() { Quality = 2, WindowLog2 = 15 };

    /// <summary>Bounds the memory of the zstd encoders, in bytes.</summary>
    public CallerBudget Budget { get; } = new(() => settings.CurrentValue.Limits.EncoderBytes);

    /// <remarks>The middleware calls this at most once, when it begins to write a response of a compressible type.</remarks>
    public override ICompressionProvider? GetCompressionProvider(HttpContext context)
    {
        Caller caller = Caller.Of(context);
        if (!PrefersZstd(context.Request) || !Budget.TryTake(caller, EncoderBytes)) return base.GetCompressionProvider(context);
        ZstdResponse response = new(Budget, caller);
        context.Response.RegisterForDispose(response);
        return response;
    }

    /// <summary>A wildcard does not count as zstd, because such a caller may only be able to decode older formats.</summary>
    private static bool PrefersZstd(HttpRequest request)
    {
        IList<StringWithQualityHeaderValue> accepted = request.GetTypedHeaders().AcceptEncoding;
        double zstd = QualityOf(Zstd);
        return zstd > 0 && zstd >= QualityOf("gzip") && zstd >= QualityOf("identity");

        double QualityOf(string name) => accepted
            .Where(encoding => encoding.Value.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(static encoding => encoding.Quality ?? 1)
            .FirstOrDefault();
    }

    /// <summary>Owns the encoder of one response, and its reservation.</summary>
    private sealed class ZstdResponse(CallerBudget budget, Caller caller) : ICompressionProvider, IDisposable
    {
        private ZstandardEncoder? _encoder;

        public string EncodingName => Zstd;

        public bool SupportsFlush => true;

        public Stream CreateStream(Stream outputStream)
        {
            _encoder = new ZstandardEncoder(EncoderOptions);
            return new ZstandardStream(outputStream, _encoder, leaveOpen: true);
        }

        public void Dispose()
        {
            _encoder?.Dispose();
            budget.Return(caller, EncoderBytes);
        }
    }
}
