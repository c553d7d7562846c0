using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>
/// The result of op-node's <c>optimism_syncStatus</c> (op-service/eth/sync_status.go). Numbers are JSON numbers.
/// </summary>
public sealed record SyncStatus
{
    /// <summary>The error for a sidecar's status.</summary>
    public const string SidecarError =
        "this is an OpSync sidecar, which only repeats OpSync's own heads: remove this URL, or use a real op-node";

    /// <summary>Marks a sidecar's status. Unlike a header or a version, it is in every response, also behind a proxy.</summary>
    private const string SidecarKey = "opsync_sidecar";

    /// <summary>The L1 block that derivation has come to.</summary>
    public required L1BlockRef CurrentL1 { get; init; }

    /// <summary>Kept for old readers; op-node sets it to the finalized L1 block.</summary>
    public required L1BlockRef CurrentL1Finalized { get; init; }

    /// <summary>Highest L1 block.</summary>
    public required L1BlockRef HeadL1 { get; init; }

    /// <summary>Safe L1 block.</summary>
    public required L1BlockRef SafeL1 { get; init; }

    /// <summary>Finalized L1 block.</summary>
    public required L1BlockRef FinalizedL1 { get; init; }

    /// <summary>Highest L2 block.</summary>
    public required L2BlockRef UnsafeL2 { get; init; }

    /// <summary>Derived from L1 and, with interop, from the other chains.</summary>
    public required L2BlockRef SafeL2 { get; init; }

    /// <summary>Derived from finalized L1 blocks.</summary>
    public required L2BlockRef FinalizedL2 { get; init; }

    /// <summary>The last block that the node itself has derived, also within a span batch. Zero if it reports none.</summary>
    public required L2BlockRef PendingSafeL2 { get; init; }

    /// <summary>Highest L2 block that depends on no unverified message.</summary>
    public required L2BlockRef CrossUnsafeL2 { get; init; }

    /// <summary>Derived from L1.</summary>
    public required L2BlockRef LocalSafeL2 { get; init; }

    /// <summary>Parses the result from any op-node version.</summary>
    /// <returns>An error message, or null.</returns>
    public static string? Read(JsonElement json, out SyncStatus? status)
    {
        status = null;
        if (IsFromSidecar(json)) return SidecarError;
        SyncStatusReader reader = new(json);
        L2BlockRef unsafeL2 = reader.L2("unsafe_l2");
        L2BlockRef safeL2 = reader.L2("safe_l2");
        SyncStatus read = new()
        {
            CurrentL1 = reader.L1("current_l1"),
            CurrentL1Finalized = reader.Has("current_l1_finalized")
                ? reader.L1("current_l1_finalized") : reader.L1("finalized_l1"),
            HeadL1 = reader.L1("head_l1"),
            SafeL1 = reader.L1("safe_l1"),
            FinalizedL1 = reader.L1("finalized_l1"),
            UnsafeL2 = unsafeL2,
            SafeL2 = safeL2,
            FinalizedL2 = reader.L2("finalized_l2"),

            // This is evidence of finality, so it has no substitute. kona-node and base-consensus omit it.
            PendingSafeL2 = reader.Has("pending_safe_l2") ? reader.L2("pending_safe_l2") : default,

            // Older releases lack these. Without interop each equals the head that it refines.
            CrossUnsafeL2 = reader.Has("cross_unsafe_l2") ? reader.L2("cross_unsafe_l2") : unsafeL2,
            LocalSafeL2 = reader.Has("local_safe_l2") ? reader.L2("local_safe_l2") : safeL2,
        };
        if (reader.Error is not null) return reader.Error;
        if (read.FinalizedL2.Id.Number > read.SafeL2.Id.Number) return "the finalized block is above the safe one";
        status = read;
        return null;
    }

    /// <summary>True if <c>opsync sidecar</c> wrote the status.</summary>
    public static bool IsFromSidecar(JsonElement json) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(SidecarKey, out _);

    /// <summary>Reads an L2 block reference from any op-node response.</summary>
    /// <param name="json">The response.</param>
    /// <param name="key">The property that contains the reference.</param>
    /// <returns>Null if it is missing or invalid.</returns>
    public static L2BlockRef? ReadBlock(JsonElement json, string key)
    {
        SyncStatusReader reader = new(json);
        L2BlockRef block = reader.L2(key);
        return reader.Error is null && IsKnown(block) ? block : null;
    }

    /// <summary>
    /// Returns a copy with the given safe and finalized heads and no other blocks. It has no pending safe head, because the node
    /// may not have derived these.
    /// </summary>
    public SyncStatus With(L2BlockRef safe, L2BlockRef finalized) => this with
    {
        SafeL2 = safe,
        LocalSafeL2 = safe,
        PendingSafeL2 = default,
        FinalizedL2 = finalized,
        UnsafeL2 = safe,
        CrossUnsafeL2 = safe,
    };

    /// <summary>Whether the node has initialized its heads. A node that has just started reports zero for all of them.</summary>
    public bool HasHeads => IsKnown(UnsafeL2) && IsKnown(SafeL2);

    /// <summary>
    /// Returns this status with unknown heads filled in from an earlier one. The pending safe head is left unchanged, because it
    /// is often absent.
    /// </summary>
    public SyncStatus WithFallback(SyncStatus earlier) => this with
    {
        CurrentL1 = Known(CurrentL1, earlier.CurrentL1),
        CurrentL1Finalized = Known(CurrentL1Finalized, earlier.CurrentL1Finalized),
        HeadL1 = Known(HeadL1, earlier.HeadL1),
        SafeL1 = Known(SafeL1, earlier.SafeL1),
        FinalizedL1 = Known(FinalizedL1, earlier.FinalizedL1),
        FinalizedL2 = Known(FinalizedL2, earlier.FinalizedL2),
        CrossUnsafeL2 = Known(CrossUnsafeL2, earlier.CrossUnsafeL2),
        LocalSafeL2 = Known(LocalSafeL2, earlier.LocalSafeL2),
    };

    /// <summary>False for the all-zero reference that a node reports for an unknown block.</summary>
    public static bool IsKnown(L2BlockRef block) => block.Id.Hash != default;

    private static L2BlockRef Known(L2BlockRef now, L2BlockRef earlier) => IsKnown(now) ? now : earlier;

    private static L1BlockRef Known(L1BlockRef now, L1BlockRef earlier) => now.Id.Hash != default ? now : earlier;

    /// <summary>Writes the status in the format of current op-node versions.</summary>
    public void Write(Utf8JsonWriter writer) => Write(writer, isSidecar: false);

    /// <summary>Writes the status, with the mark of a sidecar if requested.</summary>
    public void Write(Utf8JsonWriter writer, bool isSidecar)
    {
        writer.WriteStartObject();
        Write(writer, "current_l1", CurrentL1);
        Write(writer, "current_l1_finalized", CurrentL1Finalized);
        Write(writer, "head_l1", HeadL1);
        Write(writer, "safe_l1", SafeL1);
        Write(writer, "finalized_l1", FinalizedL1);
        Write(writer, "unsafe_l2", UnsafeL2);
        Write(writer, "safe_l2", SafeL2);
        Write(writer, "finalized_l2", FinalizedL2);
        Write(writer, "pending_safe_l2", PendingSafeL2);
        Write(writer, "cross_unsafe_l2", CrossUnsafeL2);
        Write(writer, "local_safe_l2", LocalSafeL2);
        if (isSidecar) writer.WriteBoolean(SidecarKey, true);
        writer.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter writer, string name, L1BlockRef block)
    {
        writer.WriteStartObject(name);
        WriteCommon(writer, block.Id, block.ParentHash, block.Timestamp);
        writer.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter writer, string name, L2BlockRef block)
    {
        writer.WriteStartObject(name);
        WriteCommon(writer, block.Id, block.ParentHash, block.Timestamp);
        writer.WriteStartObject("l1origin"u8);
        writer.WriteString("hash"u8, (block.L1Origin?.Hash ?? default).ToString());
        writer.WriteNumber("number"u8, block.L1Origin?.Number ?? 0);
        writer.WriteEndObject();
        writer.WriteNumber("sequenceNumber"u8, block.SequenceNumber);
        writer.WriteEndObject();
    }

    private static void WriteCommon(Utf8JsonWriter writer, BlockId id, Hash32 parentHash, ulong timestamp)
    {
        writer.WriteString("hash"u8, id.Hash.ToString());
        writer.WriteNumber("number"u8, id.Number);
        writer.WriteString("parentHash"u8, parentHash.ToString());
        writer.WriteNumber("timestamp"u8, timestamp);
    }
}
