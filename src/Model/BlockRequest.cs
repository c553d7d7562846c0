using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>A request for the block at one height.</summary>
/// <param name="RequestId">Unique within the range's generation.</param>
/// <param name="Urgent">True for the cursor's height, which may use the reserve of the byte budget.</param>
/// <param name="SizeExpected">Bytes to reserve for the response.</param>
/// <param name="Priority">Priority of the range; higher is more urgent. Requests wait for memory in priority order.</param>
/// <param name="Trusted">Expected block hash, or zero if unknown. A matching block goes straight to the store.</param>
/// <param name="Rank">Rank of the anchor that this hash is linked to.</param>
public readonly record struct BlockRequest(
    ulong RequestId, ulong Number, bool Urgent, int SizeExpected,
    int Priority = 0, Hash32 Trusted = default, TrustRank Rank = TrustRank.None);
