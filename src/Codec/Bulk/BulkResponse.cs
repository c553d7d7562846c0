using System.Buffers.Binary;

namespace OpSync.Codec.Bulk;

/// <summary>Encoding shared by the responses of all bulk protocols.</summary>
public static class BulkResponse
{
    /// <summary>Cap on a received retry delay, so that a peer cannot stall us for long.</summary>
    public static readonly TimeSpan RetryAfterMax = TimeSpan.FromMinutes(1);

    /// <summary>Builds a complete error response.</summary>
    public static byte[] CreateError(BulkCode code, TimeSpan retryAfter = default)
    {
        byte[] response = new byte[BulkProtocols.ErrorResponseSize];
        response[0] = (byte)code;
        BinaryPrimitives.WriteUInt32LittleEndian(response.AsSpan(1), ToMilliseconds(retryAfter));
        return response;
    }

    /// <summary>Writes an end code and its milliseconds.</summary>
    public static void WriteEnd(BulkEnd end, TimeSpan retryAfter, Span<byte> target)
    {
        target[0] = (byte)end;
        BinaryPrimitives.WriteUInt32LittleEndian(target[1..], ToMilliseconds(retryAfter));
    }

    /// <summary>Reads a response's result code and, for an error, the rest of the response.</summary>
    /// <param name="retryAfter">Delay before retrying; zero if not specified.</param>
    public static BulkFault ReadCode(ReadOnlySpan<byte> source, out BulkCode code, out TimeSpan retryAfter)
    {
        code = default;
        retryAfter = default;
        if (source.IsEmpty) return BulkFault.Truncated;
        code = (BulkCode)source[0];
        if (code == BulkCode.Success) return BulkFault.None;
        if (code > BulkCode.RateLimited) return BulkFault.BadCode;
        if (source.Length < BulkProtocols.ErrorResponseSize) return BulkFault.Truncated;
        if (source.Length > BulkProtocols.ErrorResponseSize) return BulkFault.TrailingBytes;
        retryAfter = ReadMilliseconds(source[1..]);
        return BulkFault.None;
    }

    /// <summary>Reads the end, which nothing may follow.</summary>
    public static BulkFault ReadEnd(ReadOnlySpan<byte> source, out BulkEnd end, out TimeSpan retryAfter)
    {
        end = default;
        retryAfter = default;
        if (source.Length < BulkProtocols.EndSize) return BulkFault.Truncated;
        if (source.Length > BulkProtocols.EndSize) return BulkFault.TrailingBytes;
        end = (BulkEnd)source[0];
        if (end > BulkEnd.Failed) return BulkFault.BadCode;
        retryAfter = ReadMilliseconds(source[1..]);
        return BulkFault.None;
    }

    private static uint ToMilliseconds(TimeSpan time) =>
        (uint)Math.Clamp(Math.Ceiling(time.TotalMilliseconds), 0, RetryAfterMax.TotalMilliseconds);

    /// <summary>Reads a retry delay, capped at <see cref="RetryAfterMax"/>.</summary>
    internal static TimeSpan ReadMilliseconds(ReadOnlySpan<byte> source)
    {
        TimeSpan time = TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(source));
        return time > RetryAfterMax ? RetryAfterMax : time;
    }
}
