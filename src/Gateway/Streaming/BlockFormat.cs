using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace OpSync.Gateway.Streaming;

/// <summary>The requested format of a block.</summary>
internal enum BlockFormat
{
    /// <summary>SSZ, with the parent beacon block root before it where the fork has one.</summary>
    Ssz,

    /// <summary>The stored bytes: a success response of payload_by_number.</summary>
    Wire,

    /// <summary>JSON in Engine API format.</summary>
    Json,

    /// <summary>The header only.</summary>
    Header,
}

internal static class BlockFormats
{
    public const string Ssz = "application/octet-stream";
    public const string Wire = "application/vnd.opsync.payload+snappy";
    public const string Json = "application/json";
    public const string Header = "application/vnd.opsync.header+json";
    public const string Lines = "application/x-ndjson";
    public const string Archive = "application/vnd.opsync.archive";
    public const string SszStream = "application/vnd.opsync.ssz-stream";
    public const string SszFrames = "application/vnd.opsync.ssz-frames";

    /// <summary>Valid values of the <c>format</c> parameter.</summary>
    public const string Names = "ssz, wire, json or header";

    /// <summary>
    /// Selects the format from the <c>format</c> parameter, then the Accept header, defaulting to SSZ. Returns null if the
    /// requested format is not supported.
    /// </summary>
    public static BlockFormat? Of(HttpRequest request, string? format, bool stream)
    {
        if (format is not null)
        {
            return format switch
            {
                "ssz" => BlockFormat.Ssz,
                "wire" => BlockFormat.Wire,
                "json" => BlockFormat.Json,
                "header" => BlockFormat.Header,
                _ => null
            };
        }

        StringValues accept = request.Headers.Accept;
        if (accept.Count == 0) return BlockFormat.Ssz;
        if (!MediaTypeHeaderValue.TryParseList(accept, out IList<MediaTypeHeaderValue>? wanted)) return null;
        foreach (MediaTypeHeaderValue one in wanted.OrderByDescending(w => w.Quality ?? 1))
        {
            if (one.Quality == 0) continue;
            switch (one.MediaType.Value)
            {
                case Ssz when !stream:
                case SszStream when stream:
                case "*/*" or "application/*":
                    return BlockFormat.Ssz;
                case Wire when !stream:
                case Archive when stream:
                    return BlockFormat.Wire;
                case Json when !stream:
                case Lines when stream:
                    return BlockFormat.Json;
                case Header when !stream:
                    return BlockFormat.Header;
                default:
                    break;
            }
        }

        return null;
    }

    public static string TypeOf(BlockFormat format) =>
        format switch { BlockFormat.Wire => Wire, BlockFormat.Json => Json, BlockFormat.Header => Header, _ => Ssz };

    public static string StreamTypeOf(BlockFormat format) =>
        format switch { BlockFormat.Wire => Archive, BlockFormat.Ssz => SszStream, _ => Lines };
}
