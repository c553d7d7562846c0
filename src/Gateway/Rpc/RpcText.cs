using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;

namespace OpSync.Gateway.Rpc;

/// <summary>Validates a request's JSON before it is parsed.</summary>
internal static class RpcText
{
    /// <summary>
    /// Detects invalid JSON, and input that the parser accepts but throws on when strings are read: invalid UTF-8 and unpaired
    /// surrogate escapes.
    /// </summary>
    /// <param name="tokens">The number of JSON tokens, which determines the size of the parsed form.</param>
    /// <returns>The error, or null.</returns>
    public static RpcError? FindFault(ReadOnlySpan<byte> json, int depthMax, out int tokens)
    {
        tokens = 0;
        if (!Utf8.IsValid(json)) return RpcError.Parse("the request is not valid Unicode");
        byte[]? text = json.Contains((byte)'\\') ? ArrayPool<byte>.Shared.Rent(json.Length) : null;
        try
        {
            Utf8JsonReader reader = new(json, new JsonReaderOptions { MaxDepth = depthMax });
            for (; reader.Read(); tokens++)
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName && reader.ValueIsEscaped)
                    reader.CopyString(text);
            }

            return null;
        }
        catch (JsonException e)
        {
            return RpcError.Parse(e.Message);
        }
        catch (InvalidOperationException)
        {
            return RpcError.Parse("the request is not valid Unicode");
        }
        finally
        {
            if (text is not null) ArrayPool<byte>.Shared.Return(text);
        }
    }
}
