using System.Globalization;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Reads a JSON-RPC response with receipts as it arrives, and keeps them only in binary form, which is about a quarter of the
/// size. One instance reads one response at a time.
/// </summary>
/// <remarks>
/// Each result is replaced with the index of its list. The small remaining document has the IDs and errors, and is handled like
/// any other response.
/// <code>
/// [{"id":1,"result":[{...},{...}]},{"id":0,"error":{...}}]  ──►  [{"id":1,"result":0},{"id":0,"error":{...}}]
/// </code>
/// </remarks>
internal sealed class ReceiptResponseReader : IDisposable
{
    /// <summary>Size of the buffer for JSON, unless a single token is larger. A request's own reservation covers it.</summary>
    private const int ChunkBytes = 64 << 10;

    /// <summary>The hex string of the largest list.</summary>
    private const int TokenBytesMax = 2 * GetReceiptsRequest.ListBytesMax;

    private readonly MemoryStream _envelope = new();
    private ReceiptJsonReader _receipts = new();
    private JsonReaderState _state;
    private int _memberDepth;   // of the members of one call's response
    private bool _isAtResult;
    private long _reserved = ChunkBytes;

    /// <inheritdoc cref="ResponseReader"/>
    public async Task<UntrustedJsonDocument> ReadAsync(
        Stream source, int bytesMax, IReadBudget? budget, CancellationToken cancellationToken)
    {
        Reset();
        byte[] text = BufferPool.Rent(ChunkBytes);
        try
        {
            int length = 0;
            long total = 0;
            for (bool isEnd = false; !isEnd;)
            {
                // An incomplete token is scanned again with each chunk, so every chunk fills the buffer.
                Memory<byte> free = text.AsMemory(length);
                int read = await source.ReadAtLeastAsync(free, free.Length, throwOnEndOfStream: false, cancellationToken)
                    .ConfigureAwait(false);
                isEnd = read < free.Length;
                length += read;
                bool hasPreamble = total == 0 && text.AsSpan(0, length).StartsWith(Encoding.UTF8.Preamble);
                int start = hasPreamble ? Encoding.UTF8.Preamble.Length : 0;
                total += read;
                if (total > bytesMax) throw new UntrustedJsonDocument.TooLargeException();

                int used = start + Parse(text.AsSpan(start..length), isEnd, bytesMax);
                text.AsSpan(used..length).CopyTo(text);
                length -= used;
                bool isFull = length == text.Length;
                if (length >= TokenBytesMax) throw new UntrustedJsonDocument.TooLargeException();
                await ReserveAsync(isFull ? 2 * length : text.Length, budget, cancellationToken).ConfigureAwait(false);
                if (isFull) text = Grow(text);
            }
        }
        finally
        {
            BufferPool.Return(text);
        }

        _envelope.Position = 0;
        return await UntrustedJsonDocument.ReadAsync(_envelope, bytesMax, budget, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the receipts of one call, unverified.</summary>
    /// <param name="responses">The last response that this instance has read.</param>
    /// <param name="list">An RLP list, valid until the next response or disposal.</param>
    /// <returns>The problem of the call or of its batch, or null.</returns>
    public CallProblem? GetList(RpcBlocks responses, int call, out ReadOnlyMemory<byte> list)
    {
        list = default;
        JsonElement result = default;
        if ((responses.Problem ?? responses.Read(call, out result)) is { } problem) return problem;
        ulong? index = result.Number();
        string? error = index < (ulong)_receipts.Count ? _receipts.GetResult((int)index.Value, out list) : "expected an array";
        return error is null ? null : new CallProblem($"the receipts are invalid: {error}");
    }

    public void Dispose()
    {
        _receipts.Dispose();
        _envelope.Dispose();
    }

    private void Reset()
    {
        _receipts.Dispose();
        _receipts = new ReceiptJsonReader();
        _envelope.SetLength(0);
        _state = default;
        _memberDepth = 1;
        _isAtResult = false;
    }

    /// <returns>The number of bytes consumed. The rest is an incomplete token.</returns>
    private int Parse(ReadOnlySpan<byte> text, bool isEnd, int bytesMax)
    {
        Utf8JsonReader json = new(text, isEnd, _state);
        int handled = 0;   // bytes that are in the envelope or belong to a result
        while (json.Read())
        {
            if (!_receipts.IsWithinResult)
            {
                if (!BeginsResult(ref json)) continue;
                _envelope.Write(text[handled..(int)json.TokenStartIndex]);
                _envelope.Write(Encoding.ASCII.GetBytes(_receipts.Count.ToString(CultureInfo.InvariantCulture)));
            }

            _receipts.Add(ref json);
            handled = (int)json.BytesConsumed;
            if (_receipts.Capacity > 2L * bytesMax) throw new UntrustedJsonDocument.TooLargeException();
        }

        _state = json.CurrentState;
        if (!_receipts.IsWithinResult) _envelope.Write(text[handled..(int)json.BytesConsumed]);
        return (int)json.BytesConsumed;
    }

    /// <summary>Takes a token outside the results, and returns true if it is the first one of a result other than null.</summary>
    private bool BeginsResult(ref Utf8JsonReader json)
    {
        bool isResult = _isAtResult && json.TokenType != JsonTokenType.Null;
        if (json is { CurrentDepth: 0, TokenType: JsonTokenType.StartArray }) _memberDepth = 2;
        _isAtResult = json.TokenType == JsonTokenType.PropertyName && json.CurrentDepth == _memberDepth
            && json.ValueSpan.SequenceEqual("result"u8);
        return isResult;
    }

    /// <summary>Reserves the buffers, and the copy of the lists that their verification makes.</summary>
    private async ValueTask ReserveAsync(int textBytes, IReadBudget? budget, CancellationToken cancellationToken)
    {
        long needed = textBytes + _envelope.Capacity + _receipts.Capacity + _receipts.Length;
        if (budget is null || needed <= _reserved) return;
        await budget.ExtendAsync((int)(needed - _reserved), cancellationToken).ConfigureAwait(false);
        _reserved = needed;
    }

    private static byte[] Grow(byte[] text)
    {
        byte[] larger = BufferPool.Rent(2 * text.Length);
        text.CopyTo(larger, 0);
        BufferPool.Return(text);
        return larger;
    }
}
