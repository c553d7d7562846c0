using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Snappy;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>Serializes the JSON-RPC call that sends a stored block to a node.</summary>
internal static class PayloadCall
{
    /// <summary>Upper bound on the member names and the envelope of a call.</summary>
    private const int OverheadMax = 4 << 10;

    private static readonly JsonWriterOptions Options = new() { SkipValidation = true };

    /// <summary>Returns an upper bound on the size of a block's call, in which each byte takes two hex digits.</summary>
    /// <exception cref="InvalidDataException">The stored block is corrupt.</exception>
    public static int SizeMax(StoredBlock block)
    {
        ReadOnlySpan<byte> content = block.Wire.Span[Math.Min(block.Wire.Length, PayloadByNumber.ResponseHeaderSize)..];
        if (SnappyFraming.Measure(content, PayloadByNumber.SizeMax, out int length) != SnappyFault.None) throw Corrupt(block);
        return (2 * length) + OverheadMax;
    }

    /// <summary>Writes the call in the given format.</summary>
    /// <param name="target">At least <see cref="SizeMax"/> bytes.</param>
    /// <returns>The number of bytes written.</returns>
    /// <exception cref="InvalidDataException">The stored block is corrupt.</exception>
    public static int Write(Memory<byte> target, ChainSpec chain, StoredBlock block, PayloadForm form)
    {
        byte[] ssz = [];
        try
        {
            PayloadVersion version = chain.VersionAt(block.Timestamp);
            if (!PayloadResponse.TryUnpack(block.Wire.Span, version, out ExecutionPayloadView payload, out ssz))
                throw Corrupt(block);
            using Utf8JsonWriter writer = new(new FixedBufferWriter(target), Options);
            writer.WriteStartObject();
            writer.WriteString("jsonrpc"u8, "2.0"u8);
            writer.WriteNumber("id"u8, 1);
            if (form == PayloadForm.Engine) WriteEngine(writer, payload);
            else WriteOpNode(writer, payload, isBare: form == PayloadForm.BareOpNode);
            writer.WriteEndObject();
            writer.Flush();
            return (int)writer.BytesCommitted;
        }
        finally
        {
            if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        }
    }

    private static InvalidDataException Corrupt(StoredBlock block) =>
        new($"The stored block {block.Number} {block.Hash} cannot be unpacked.");

    private static void WriteEngine(Utf8JsonWriter writer, ExecutionPayloadView payload)
    {
        bool isEcotone = payload.Version >= PayloadVersion.V3;
        bool isIsthmus = payload.Version >= PayloadVersion.V4;
        writer.WriteString("method"u8, payload.Version.NewPayloadMethod());
        writer.WriteStartArray("params"u8);
        PayloadJson.WritePayload(writer, payload);
        if (isEcotone)
        {
            writer.WriteStartArray();   // no blobs on L2
            writer.WriteEndArray();
            writer.WriteDataValue(payload.ParentBeaconBlockRoot.Bytes);
        }

        if (isIsthmus)
        {
            writer.WriteStartArray();   // no requests either
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
    }

    private static void WriteOpNode(Utf8JsonWriter writer, ExecutionPayloadView payload, bool isBare)
    {
        writer.WriteString("method"u8, "admin_postUnsafePayload"u8);
        writer.WriteStartArray("params"u8);
        if (isBare) PayloadJson.WritePayload(writer, payload);
        else PayloadJson.WriteEnvelope(writer, payload);
        writer.WriteEndArray();
    }

    private sealed class FixedBufferWriter(Memory<byte> target) : IBufferWriter<byte>
    {
        private int _written;

        public void Advance(int count) => _written += count;

        public Memory<byte> GetMemory(int sizeHint = 0) => target[_written..];

        public Span<byte> GetSpan(int sizeHint = 0) => target.Span[_written..];
    }
}

/// <summary>The call used to send a payload.</summary>
internal enum PayloadForm
{
    /// <c>engine_newPayload</c>, in the version for the block's timestamp.
    Engine,

    /// <summary><c>admin_postUnsafePayload</c>.</summary>
    OpNode,

    /// <summary>The same without the envelope, as op-node accepted it before Ecotone.</summary>
    BareOpNode,
}
