using System.Buffers;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Derivation;

/// <summary>Writes the JSON of the real programs. <c>SourceResponseTests</c> compares it with their recordings.</summary>
internal sealed class SourceResponses(IRollup rollup)
{
    private readonly ArrayBufferWriter<byte> _buffer = new();

    /// <summary>Returns the result of <c>optimism_syncStatus</c>. It is valid until the next call.</summary>
    /// <param name="finalizedL1">The height of the finalized L1 block in the response.</param>
    public JsonDocument SyncStatus(DerivingNode node, int finalizedL1) => Write(json =>
    {
        bool isKona = node.SkipsParentCheck;
        L1Block position = isKona ? rollup.L1[node.HeadL1] : node.CurrentL1;
        L1Block? finalized = node.OmitsL1 ? null : rollup.L1[finalizedL1];
        WriteL1(json, "current_l1", node.IsStarting || node.OmitsL1 ? null : position);
        WriteL1(json, "current_l1_finalized", finalized);
        WriteL1(json, "head_l1", node.OmitsL1 ? null : rollup.L1[node.HeadL1]);
        WriteL1(json, "safe_l1", finalized);
        WriteL1(json, "finalized_l1", finalized);
        WriteL2(json, "unsafe_l2", node.Unsafe);
        WriteL2(json, "safe_l2", node.Safe);
        WriteL2(json, "finalized_l2", node.ReportedFinalized);
        if (!isKona && !node.OmitsL1) WriteL2(json, "pending_safe_l2", node.PendingSafe);
        WriteL2(json, "cross_unsafe_l2", node.Unsafe);
        WriteL2(json, "local_safe_l2", node.Safe);
    });

    /// <summary>Returns the result of <c>optimism_safeHeadAtL1Block</c>. It is valid until the next call.</summary>
    public JsonDocument SafeHead(L1Block? l1Block, RollupBlock safeHead) => Write(json =>
    {
        json.WriteStartObject("l1Block");
        WriteId(json, l1Block?.Id ?? default);
        json.WriteEndObject();
        json.WriteStartObject("safeHead");
        WriteId(json, safeHead.Ref.Id);
        json.WriteEndObject();
    });

    /// <summary>Returns the members of <c>eth_getBlockByNumber</c> that OpSync reads. It is valid until the next call.</summary>
    public JsonDocument Block(RollupBlock block) => Write(json =>
    {
        json.WriteString("number", $"0x{block.Number:x}");
        json.WriteString("hash", block.Ref.Id.Hash.ToString());
        json.WriteString("parentHash", block.Ref.ParentHash.ToString());
        json.WriteString("timestamp", $"0x{block.Ref.Timestamp:x}");
    });

    private JsonDocument Write(Action<Utf8JsonWriter> writeMembers)
    {
        _buffer.ResetWrittenCount();
        using (Utf8JsonWriter json = new(_buffer, new JsonWriterOptions { SkipValidation = true }))
        {
            json.WriteStartObject();
            writeMembers(json);
            json.WriteEndObject();
        }

        return JsonDocument.Parse(_buffer.WrittenMemory);
    }

    /// <param name="block">Null for an unknown block, which is all zero.</param>
    private void WriteL1(Utf8JsonWriter json, string name, L1Block? block)
    {
        json.WriteStartObject(name);
        WriteId(json, block?.Id ?? default);
        Hash32 parent = block is { Number: > 0 } ? rollup.L1[block.Number - 1].Id.Hash : default;
        WriteHash(json, "parentHash"u8, parent);
        json.WriteNumber("timestamp"u8, block is null ? 0 : rollup.L1TimeOf(block.Number));
        json.WriteEndObject();
    }

    /// <param name="block">Null for an unknown block, which is all zero.</param>
    private static void WriteL2(Utf8JsonWriter json, string name, RollupBlock? block)
    {
        L2BlockRef reference = block?.Ref ?? default;
        json.WriteStartObject(name);
        WriteId(json, reference.Id);
        WriteHash(json, "parentHash"u8, reference.ParentHash);
        json.WriteNumber("timestamp"u8, reference.Timestamp);
        json.WriteStartObject("l1origin"u8);
        WriteId(json, reference.L1Origin ?? default);
        json.WriteEndObject();
        json.WriteNumber("sequenceNumber"u8, reference.SequenceNumber);
        json.WriteEndObject();
    }

    private static void WriteId(Utf8JsonWriter json, BlockId id)
    {
        WriteHash(json, "hash"u8, id.Hash);
        json.WriteNumber("number"u8, id.Number);
    }

    /// <summary>Allocates no string, because each seed writes tens of thousands of hashes.</summary>
    private static void WriteHash(Utf8JsonWriter json, ReadOnlySpan<byte> name, Hash32 hash)
    {
        Span<byte> text = stackalloc byte[2 + (2 * Hash32.Size)];
        "0x"u8.CopyTo(text);
        Convert.TryToHexStringLower(hash.Bytes, text[2..], out _);
        json.WriteString(name, text);
    }
}
