using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Snappy;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Decodes stored blocks. They were verified before being stored, so a failure indicates disk corruption or a wrong
/// configuration.
/// </summary>
internal static class StoredPayloads
{
    /// <summary>Extracts a value from a decoded block.</summary>
    public delegate T Inspector<out T>(ExecutionPayloadView payload);

    /// <summary>Bytes of a block's SSZ.</summary>
    public static int Measure(ServedBlock block)
    {
        SnappyFault fault = SnappyFraming.Measure(Content(block), PayloadByNumber.SizeMax, out int length);
        return fault == SnappyFault.None ? length : throw Damaged(block.Block, fault.ToString());
    }

    /// <summary>Writes a block's SSZ.</summary>
    public static void Unpack(ServedBlock block, Span<byte> target)
    {
        SnappyFault fault = SnappyFraming.Decode(Content(block), target, out int written, out _);
        if (fault != SnappyFault.None || written != target.Length) throw Damaged(block.Block, fault.ToString());
    }

    public static T Read<T>(ChainSpec chain, ServedBlock block, Inspector<T> inspect)
    {
        byte[] ssz = [];
        try
        {
            return PayloadResponse.TryUnpack(
                block.Wire.Span, chain.VersionAt(block.Timestamp), out ExecutionPayloadView payload, out ssz)
                ? inspect(payload) : throw Damaged(block.Block, "its payload cannot be read");
        }
        finally
        {
            if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        }
    }

    /// <summary>Returns a view of a block's SSZ.</summary>
    public static ExecutionPayloadView View(ReadOnlySpan<byte> ssz, PayloadVersion version, BlockId block) =>
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload) == PayloadFault.None
            ? payload : throw Damaged(block, "its payload cannot be read");

    private static ReadOnlySpan<byte> Content(ServedBlock block) => block.Wire.Length > PayloadByNumber.ResponseHeaderSize
        ? block.Wire.Span[PayloadByNumber.ResponseHeaderSize..]
        : throw Damaged(block.Block, "too short");

    private static InvalidDataException Damaged(BlockId block, string problem) =>
        new($"The stored block {block} cannot be unpacked: {problem}.");
}
