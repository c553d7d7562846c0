using System.Buffers.Binary;
using OpSync.Codec.OpStack;

namespace OpSync.Codec.Bulk;

/// <summary>
/// Incremental parser for a payloads response: reports how many bytes it needs next and classifies them. Checks that numbers are
/// consecutive and that the trailer is valid. The caller reads the payload bytes directly from the stream.
/// </summary>
/// <remarks>
/// A mutable struct; do not copy it. Blocks received before a fault remain usable, because each is verified by its hash.
/// </remarks>
public struct PayloadsFrames
{
    /// <summary>Bytes of the longest part.</summary>
    public const int BytesNeededMax = PayloadItem.SignatureSize;

    private const int EndedSize = 4 + BulkProtocols.EndSize;   // the first read of an item has the size of a complete trailer
    private const byte HasSignature = 1;

    private readonly PayloadsRequest _request;
    private ParserState _state;
    private ulong _number;

    /// <summary>Begins before the first byte.</summary>
    public PayloadsFrames(in PayloadsRequest request)
    {
        _request = request;
        BytesNeeded = 1;
    }

    private enum ParserState : byte
    {
        Code,
        Refusal,
        Item,
        ItemRest,
        Signature,
    }

    /// <summary>Bytes that <see cref="Take"/> needs next, 1 to <see cref="BytesNeededMax"/>.</summary>
    public int BytesNeeded { get; private set; }

    /// <summary>Result code, once it was taken.</summary>
    public BulkCode Code { get; private set; }

    /// <summary>The fault, after <see cref="PayloadsFrame.Fault"/>.</summary>
    public BulkFault Fault { get; private set; }

    /// <summary>Why it ends, after the <see cref="PayloadsFrame.End"/> of a success.</summary>
    public BulkEnd End { get; private set; }

    /// <summary>Retry delay after <see cref="PayloadsFrame.End"/>; zero if not specified.</summary>
    public TimeSpan RetryAfter { get; private set; }

    /// <summary>Payloads announced so far.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes of the payload that follows a <see cref="PayloadsFrame.Payload"/>.</summary>
    public int WireLength { get; private set; }

    /// <summary>Takes the next part.</summary>
    /// <param name="part">Exactly <see cref="BytesNeeded"/> bytes.</param>
    public PayloadsFrame Take(ReadOnlySpan<byte> part)
    {
        switch (_state)
        {
            case ParserState.Code:
                Code = (BulkCode)part[0];
                if (Code > BulkCode.RateLimited) return Fail(BulkFault.BadCode);
                return Code == BulkCode.Success
                    ? Next(ParserState.Item, EndedSize)
                    : Next(ParserState.Refusal, BulkProtocols.ErrorResponseSize - 1);
            case ParserState.Refusal:
                RetryAfter = BulkResponse.ReadMilliseconds(part);
                return PayloadsFrame.End;
            case ParserState.Item:
                return TakeItem(part);
            case ParserState.ItemRest:
                return TakeItemRest(part);
            default:
                return Announce();
        }
    }

    private PayloadsFrame TakeItem(ReadOnlySpan<byte> part)
    {
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(part);
        if (length > PayloadByNumber.SizeMax) return Fail(BulkFault.TooLarge);
        if (length > 0)
        {
            WireLength = (int)length;
            _number = BinaryPrimitives.ReadUInt32LittleEndian(part[4..]) | (ulong)part[8] << 32;
            return Next(ParserState.ItemRest, PayloadItem.HeadSize - EndedSize);
        }

        BulkFault fault = BulkResponse.ReadEnd(part[4..], out BulkEnd end, out TimeSpan retryAfter);
        if (fault == BulkFault.None && Count == 0) fault = BulkFault.Senseless;
        if (fault != BulkFault.None) return Fail(fault);
        End = end;
        RetryAfter = retryAfter;
        return PayloadsFrame.End;
    }

    private PayloadsFrame TakeItemRest(ReadOnlySpan<byte> part)
    {
        _number |= (ulong)part[0] << 40 | (ulong)part[1] << 48 | (ulong)part[2] << 56;
        byte flags = part[3];
        if (flags > HasSignature) return Fail(BulkFault.BadCode);
        if (Count == _request.Count) return Fail(BulkFault.TooMany);
        if (_number != _request.First + (ulong)Count) return Fail(BulkFault.WrongNumber);
        return flags == HasSignature ? Next(ParserState.Signature, PayloadItem.SignatureSize) : Announce();
    }

    private PayloadsFrame Announce()
    {
        Count++;
        Next(ParserState.Item, EndedSize);
        return PayloadsFrame.Payload;
    }

    private PayloadsFrame Fail(BulkFault fault)
    {
        Fault = fault;
        return PayloadsFrame.Fault;
    }

    private PayloadsFrame Next(ParserState state, int bytesNeeded)
    {
        _state = state;
        BytesNeeded = bytesNeeded;
        return PayloadsFrame.More;
    }
}
