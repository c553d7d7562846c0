using OpSync.Codec.Primitives;

namespace OpSync.GrainSimulationKit;

/// <summary>What distinguishes a simulated RPC endpoint from a peer. Its name must be an endpoint's key.</summary>
internal sealed record EndpointPlan
{
    /// <summary>Calls per second that it executes, in sequence. It also executes those that were abandoned.</summary>
    public double Capacity { get; init; } = 5_000;

    /// <summary>Calls per second beyond which it rejects them, with a burst of one second; null for no limit.</summary>
    public int? Quota { get; init; }

    /// <summary>True if it rejects a whole batch that exceeds the quota, instead of the excess.</summary>
    public bool RejectsBatches { get; init; }

    public int BatchMax { get; init; } = int.MaxValue;

    /// <summary>Maximum size of the response to a batch.</summary>
    public long ResponseBytesMax { get; init; } = long.MaxValue;

    /// <summary>The share of its batches that reach a node without the receipts below <see cref="PrunedBelow"/>.</summary>
    public double PrunedShare { get; init; }

    public ulong PrunedBelow { get; init; }

    /// <summary>Requests for the receipts below this height get no response.</summary>
    public ulong HangsBelow { get; init; }

    /// <summary>The memory that reading the receipts of one block takes.</summary>
    public int ReceiptBytes { get; init; } = 8 << 10;

    /// <summary>Returns the verified receipts of a block.</summary>
    public Func<BlockId, byte[]>? ReceiptsOf { get; init; }
}
