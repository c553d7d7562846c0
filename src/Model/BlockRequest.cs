using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>One request for one height.</summary>
/// <param name="RequestId">Unique within the range's generation.</param>
/// <param name="Urgent">True for the cursor's height, which may use the reserve of the byte budget.</param>
/// <param name="SizeExpected">Bytes to reserve for the answer.</param>
/// <param name="Priority">Of its range; greater is more urgent. Whoever waits for memory waits behind the more urgent.</param>
/// <param name="Trusted">Hash that the block must have, if it is known already: the right block goes straight to the store. Zero if not.</param>
/// <param name="Rank">Rank of the anchor that this hash is linked to.</param>
public readonly record struct BlockRequest(
    ulong RequestId, ulong Number, bool Urgent, int SizeExpected, int Priority = 0, Hash32 Trusted = default, TrustRank Rank = TrustRank.None);
