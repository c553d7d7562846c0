using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OpSync.Codec.Primitives;
using OpSync.Codec.Transactions;
using OpSync.Contracts;
using OpSync.Gateway.Json;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Streaming.Members;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Writes the records of a stream, as JSON lines or SSZ frames. The response starts with the first record.</summary>
internal sealed class RecordWriter(
    HttpContext context, GatewayChain chain, BlockFormat format, SenderCache senders, TimeProvider time)
{
    /// <summary>Size of a frame's header: its kind (1 byte) and the length of its body (4 bytes, little-endian).</summary>
    private const int FrameHeaderSize = 5;

    private const byte BlockFrame = 0;
    private const byte JsonFrame = 1;

    /// <summary>Leaves quotes readable, as in other problem documents.</summary>
    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private long _writtenAt = time.GetTimestamp();
    private bool _isWithinRecord;   // a block record is incomplete, so no other record can follow

    public bool HasStarted { get; private set; }

    /// <summary>Time since the last record, or since the request.</summary>
    public TimeSpan Silence => time.GetElapsedTime(_writtenAt);

    public static string TypeOf(BlockFormat format) => format == BlockFormat.Ssz ? BlockFormats.SszFrames : BlockFormats.Lines;

    /// <summary>Writes a block, which the caller must flush.</summary>
    public void WriteBlock(ServedBlock block)
    {
        PipeWriter target = Begin();
        if (format == BlockFormat.Ssz)
        {
            WriteFrameHeader(target, BlockFrame, sizeof(ulong) + StoredPayloads.Measure(block));
            BinaryPrimitives.WriteUInt64LittleEndian(target.GetSpan(sizeof(ulong)), block.Block.Number);
            target.Advance(sizeof(ulong));
            BlockFormatWriter.Write(target, chain.Spec, block, format);
            return;
        }

        target.Write("""{"type":"block","block":"""u8);
        BlockFormatWriter.Write(target, chain.Spec, block, format);
        target.Write("}\n"u8);
    }

    /// <summary>Writes a block record up to its added members. Pass the result to <see cref="CompleteBlockAsync"/>.</summary>
    public BlockRecordEncoder BeginBlock(ServedBlock block, StreamIncludes includes)
    {
        PipeWriter target = Begin();
        _isWithinRecord = true;
        return new BlockRecordEncoder(target, chain.Spec, block, format, includes, senders);
    }

    /// <summary>Writes the rest of a block record, flushes each part of it, and disposes the encoder.</summary>
    /// <param name="threads">Recover the senders, which would delay other requests on the thread pool.</param>
    public async Task CompleteBlockAsync(BlockRecordEncoder encoder, BlockThreads threads, OpenStream stream)
    {
        PipeWriter target = context.Response.BodyWriter;
        using (encoder)
        {
            while (_isWithinRecord)
            {
                long before = target.UnflushedBytes;
                bool isComplete = encoder.RecoversSenders ? await threads.RunAsync(encoder.WritePart) : encoder.WritePart();
                _isWithinRecord = !isComplete;
                stream.OnSentPart(target.UnflushedBytes - before);
                await BlockPages.FlushAsync(target, context.RequestAborted);
            }
        }

        _writtenAt = time.GetTimestamp();
    }

    public ValueTask SendHeadsAsync(StreamHeads heads) => SendAsync("heads", json =>
    {
        WriteHead(json, "safe", heads.Safe);
        WriteHead(json, "finalized", heads.Finalized);
        json.WriteBoolean("caughtUp", heads.HasCaughtUp);
    });

    public ValueTask SendReorgAsync(BlockId ancestor) => SendAsync("reorg", json => WriteId(json, ancestor));

    public ValueTask SendEndAsync(BlockId last) => SendAsync("end", json => WriteId(json, last));

    /// <param name="waitsFor">Human-readable reason why no block is being sent, or null.</param>
    public ValueTask SendProgressAsync(ulong next, ulong? to, HeadTag head, string? waitsFor) => SendAsync("progress", json =>
    {
        json.WriteNumber("next", next);
        if (to is { } last) json.WriteNumber("to", last);
        else json.WriteNull("to");
        json.WriteString("head", EnumText<HeadTag>.Of(head));
        json.WriteString("waitsFor", waitsFor is null ? null : Redactor.Redact(waitsFor));
    });

    /// <summary>Sends the last record, or an HTTP status if there was no other.</summary>
    public async Task SendErrorAsync(StreamStep.Fail failure)
    {
        if (!HasStarted)
        {
            await Problem.WriteAsync(context, failure.Status, failure.Code, failure.Detail);
            return;
        }

        if (_isWithinRecord)
        {
            context.Abort();   // the caller discards the incomplete record, and resumes
            return;
        }

        await SendAsync("error", json =>
        {
            json.WritePropertyName("problem");
            ProblemJson problem = Problem.ToJson(failure.Status, failure.Code, failure.Detail);
            JsonSerializer.Serialize(json, problem, GatewayJson.Default.ProblemJson);
        });
    }

    private ValueTask SendAsync(string type, Action<Utf8JsonWriter> writeMembers)
    {
        ArrayBufferWriter<byte> record = new();
        using (Utf8JsonWriter json = new(record, Readable))
        {
            json.WriteStartObject();
            json.WriteString("type", type);
            writeMembers(json);
            json.WriteEndObject();
        }

        PipeWriter target = Begin();
        if (format == BlockFormat.Ssz) WriteFrameHeader(target, JsonFrame, record.WrittenCount);
        target.Write(record.WrittenSpan);
        if (format != BlockFormat.Ssz) target.Write("\n"u8);
        return BlockPages.FlushAsync(target, context.RequestAborted);
    }

    private PipeWriter Begin()
    {
        _writtenAt = time.GetTimestamp();
        if (HasStarted) return context.Response.BodyWriter;
        HasStarted = true;
        return LiveResponse.Begin(context, TypeOf(format));
    }

    private static void WriteId(Utf8JsonWriter json, BlockId block)
    {
        json.WriteNumber("number", block.Number);
        json.WriteString("hash", block.Hash.ToString());
    }

    private static void WriteHead(Utf8JsonWriter json, string name, BlockId? head)
    {
        if (head is not { } block)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        WriteId(json, block);
        json.WriteEndObject();
    }

    private static void WriteFrameHeader(PipeWriter target, byte kind, int length)
    {
        Span<byte> header = target.GetSpan(FrameHeaderSize);
        header[0] = kind;
        BinaryPrimitives.WriteInt32LittleEndian(header[1..], length);
        target.Advance(FrameHeaderSize);
    }
}
