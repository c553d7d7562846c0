using System.Buffers;
using System.Buffers.Binary;
using OpSync.Codec.Snappy;

namespace OpSync.Codec.OpStack;

/// <summary>Writes success responses of payload_by_number: result code 0, version, snappy stream.</summary>
/// <remarks>Refusals are the one byte of a <see cref="ResultCode"/>.</remarks>
public static class PayloadResponse
{
    /// <summary>Largest response for an SSZ of this size, in bytes.</summary>
    public static int EncodedSizeMax(int sszLength) =>
        PayloadByNumber.ResponseHeaderSize + SnappyFraming.EncodedSizeMax(sszLength);

    /// <summary>Writes a response.</summary>
    /// <param name="ssz">The payload, with its envelope from version 3 on.</param>
    /// <param name="target">Room for <see cref="EncodedSizeMax"/> bytes.</param>
    /// <returns>Bytes written.</returns>
    public static int Encode(ReadOnlySpan<byte> ssz, PayloadVersion version, Span<byte> target)
    {
        WritePlainHead(version, target);
        return PayloadByNumber.ResponseHeaderSize + SnappyFraming.Encode(ssz, target[PayloadByNumber.ResponseHeaderSize..]);
    }

    /// <summary>
    /// Writes the response header. Followed by uncompressed SSZ, it forms a plain response, which is used only internally.
    /// </summary>
    /// <param name="target">At least <see cref="PayloadByNumber.ResponseHeaderSize"/> bytes.</param>
    public static void WritePlainHead(PayloadVersion version, Span<byte> target)
    {
        target[0] = (byte)ResultCode.Success;
        BinaryPrimitives.WriteUInt32LittleEndian(target[1..], version.ToWire());
    }

    /// <summary>
    /// Marks a response whose block has fields of an unsupported hardfork. Such a response is rejected, and
    /// <see cref="PayloadResponseReader.FindRulesMismatch"/> reports why. Used only internally.
    /// </summary>
    /// <param name="response">A success response or its header.</param>
    public static void MarkLaterFork(Span<byte> response) =>
        BinaryPrimitives.WriteUInt32LittleEndian(response[1..], ChainRulesMismatchFinder.WireVersionMax);

    /// <summary>Compresses a plain response.</summary>
    public static byte[] Pack(ReadOnlySpan<byte> plain)
    {
        ReadOnlySpan<byte> ssz = plain[PayloadByNumber.ResponseHeaderSize..];
        byte[] packed = new byte[EncodedSizeMax(ssz.Length)];
        plain[..PayloadByNumber.ResponseHeaderSize].CopyTo(packed);
        int size = SnappyFraming.Encode(ssz, packed.AsSpan(PayloadByNumber.ResponseHeaderSize));
        return packed[..(PayloadByNumber.ResponseHeaderSize + size)];
    }

    /// <summary>Decompresses the payload of a stored, previously verified response.</summary>
    /// <param name="version">The payload version.</param>
    /// <param name="payload">The payload, valid as long as the buffer is.</param>
    /// <param name="ssz">A buffer from the shared pool, which the caller returns.</param>
    /// <returns>False if the response is corrupt.</returns>
    public static bool TryUnpack(
        ReadOnlySpan<byte> response, PayloadVersion version, out ExecutionPayloadView payload, out byte[] ssz)
    {
        payload = default;
        ssz = [];
        if (response.Length <= PayloadByNumber.ResponseHeaderSize) return false;
        ReadOnlySpan<byte> content = response[PayloadByNumber.ResponseHeaderSize..];
        if (SnappyFraming.Measure(content, PayloadByNumber.SizeMax, out int length) != SnappyFault.None) return false;
        ssz = ArrayPool<byte>.Shared.Rent(length);
        return SnappyFraming.Decode(content, ssz.AsSpan(0, length), out int written, out _) == SnappyFault.None
            && written == length
            && ExecutionPayloadView.Read(ssz.AsSpan(0, length), version, out payload) == PayloadFault.None;
    }

    /// <summary>Decompresses only the first chunk of a verified response, which has all fields but the transactions.</summary>
    /// <param name="buffer">At least <see cref="SnappyFraming.ChunkContentMax"/> bytes. The payload refers to it.</param>
    /// <param name="payload">Has no transactions.</param>
    /// <param name="transactions">The number of transactions in the response.</param>
    /// <returns>False if that chunk is damaged or too short.</returns>
    public static bool TryUnpackStart(
        ReadOnlySpan<byte> response, PayloadVersion version, Span<byte> buffer, out ExecutionPayloadView payload,
        out int transactions)
    {
        payload = default;
        transactions = 0;
        if (response.Length <= PayloadByNumber.ResponseHeaderSize) return false;
        ReadOnlySpan<byte> content = response[PayloadByNumber.ResponseHeaderSize..];
        return SnappyFraming.DecodeFirstChunk(content, buffer, out int written) == SnappyFault.None
            && ExecutionPayloadView.TryReadStart(buffer[..written], version, out payload, out transactions);
    }

    /// <summary>Writes a response into an array of exact size.</summary>
    public static byte[] Encode(ReadOnlySpan<byte> ssz, PayloadVersion version)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(EncodedSizeMax(ssz.Length));
        try
        {
            return buffer.AsSpan(0, Encode(ssz, version, buffer)).ToArray();
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
