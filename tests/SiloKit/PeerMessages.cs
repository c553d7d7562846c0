using OpSync.Contracts.Peers;

namespace OpSync.SiloKit;

/// <summary>Messages that a range sends to a peer grain.</summary>
internal static class PeerMessages
{
    /// <summary>Proof that the peer served a wrong block.</summary>
    public static HashMismatchReport Lie(ulong number) => new(
        TestChain.Id, TestChain.Wrong.IdAt(number), TestChain.Right.HashAt(number), TrustRank.Finalized);

    public static FetchBatch Order(params ulong[] numbers) => new(
        new RangeKey(TestChain.Id, "test", 1), [.. numbers.Select(n => new BlockRequest(n, n, false, 2_000))]);
}
