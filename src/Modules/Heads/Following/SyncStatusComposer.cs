using System.Buffers;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;

namespace OpSync.Modules.Heads.Following;

/// <summary>Builds OpSync's own <c>optimism_syncStatus</c>: one source's L1 blocks with the agreed L2 heads.</summary>
/// <remarks>
/// A status asserts that its safe head includes every batch before <c>current_l1</c>, and another OpSync lowers its safe head on
/// that evidence. The position is therefore taken only from a response that has the agreed safe head.
/// </remarks>
internal sealed class SyncStatusComposer
{
    private SyncStatus? _derived;   // the last response that had the agreed safe head and a position
    private (byte[] Status, Head? Safe, Head? Finalized, byte[] Composed)? _cached;

    /// <summary>Returns the status; null if no response has one.</summary>
    /// <param name="responses">The latest responses of the usable sources, the preferred one first.</param>
    public byte[]? Compose(IEnumerable<SourceUpdate> responses, Head? safe, Head? finalized)
    {
        // The L1 head of a source that has not reached the safe head may precede that head's batch.
        SourceUpdate? source = responses.Where(static r => r.StatusJson is not null)
            .OrderBy(r => r.Safe?.Id != safe?.Id).ThenBy(r => (r.Safe?.Id.Number ?? 0) < safe?.Id.Number).FirstOrDefault();
        if (source?.StatusJson is not { } status) return null;
        if (_cached is { } cached && cached.Status == status && (cached.Safe, cached.Finalized) == (safe, finalized))
            return cached.Composed;

        using JsonDocument document = JsonDocument.Parse(status);
        if (SyncStatus.Read(document.RootElement, out SyncStatus? reported) is not null) return null;

        SyncStatus composed = Replace(reported!, source, safe.GetValueOrDefault().Block, finalized.GetValueOrDefault().Block);
        if (composed.CurrentL1.Id.Hash.IsZero) composed = composed with { CurrentL1 = FindLowestPosition(composed.SafeL2) };
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) composed.Write(writer);
        _cached = (status, safe, finalized, json.WrittenSpan.ToArray());
        return _cached.Value.Composed;
    }

    /// <summary>Returns the safe head's L1 origin, because kona-node rejects a status whose position is not on its L1.</summary>
    /// <remarks>
    /// No later block has a batch before that origin. Followers check the number and the hash. The timestamp is not known, and
    /// stays zero, so that another OpSync still takes the position as unknown.
    /// </remarks>
    private static L1BlockRef FindLowestPosition(L2BlockRef safe) => new(safe.L1Origin ?? default, default, 0);

    private SyncStatus Replace(SyncStatus reported, SourceUpdate source, L2BlockRef safe, L2BlockRef finalized)
    {
        bool hasSafe = reported.SafeL2.Id == safe.Id;

        // A restarted source reports no position, and its status then has the one from before the restart.
        if (hasSafe && reported.CurrentL1.Timestamp == source.L1DerivedTime) _derived = reported;

        // An earlier position stays true for a higher safe head.
        if (safe.Id.Number < _derived?.SafeL2.Id.Number) _derived = null;

        SyncStatus status = reported with { CurrentL1 = _derived?.CurrentL1 ?? default };

        // A late source's L1 head may precede the batch of the safe head.
        if (_derived is { } derived && reported.HeadL1.Id.Number < derived.HeadL1.Id.Number)
        {
            status = status with
            {
                HeadL1 = derived.HeadL1,
                SafeL1 = derived.SafeL1,
                FinalizedL1 = derived.FinalizedL1,
                CurrentL1Finalized = derived.CurrentL1Finalized,
            };
        }

        if (hasSafe && reported.FinalizedL2.Id == finalized.Id) return status;

        // The source's other L2 blocks may be non-canonical. With interop, its position also explains its local safe head.
        status = status.With(safe, finalized);
        return hasSafe ? status with { LocalSafeL2 = reported.LocalSafeL2 } : status;
    }
}
