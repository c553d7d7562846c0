using System.Numerics;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Reference;

/// <summary>
/// Base's rules for the deposit that carries a block's time (docs.base.org, Denim, "200ms Native Blocks"), field by field.
/// </summary>
internal static class SlowTimeDeposit
{
    private const string Selector = "86bdf394", Sender = "deaddeaddeaddeaddeaddeaddeaddeaddead0001";

    /// <summary>True if the block's transactions carry its time as the rules require.</summary>
    /// <param name="number">Height.</param>
    /// <param name="milliseconds">The block's sub-second time, or null before Denim.</param>
    /// <param name="transactions">All transactions of the block.</param>
    public static bool IsRight(ulong number, int? milliseconds, IReadOnlyList<byte[]> transactions)
    {
        int setters = transactions.Select(Fields).Count(
            static f => f is not null && Hex(f[1]) == Sender && Hex(f[7]).StartsWith(Selector, StringComparison.Ordinal));
        if (milliseconds is not { } due) return setters == 0;
        if (setters != 1 || transactions.Count < 2 || Fields(transactions[1]) is not { } fields) return false;
        byte[] word = SlowSecp256k1.Bytes(number), domain = SlowSecp256k1.Bytes(3);
        return Hex(fields[0]) == Hex(SlowKeccak.Hash([.. domain, .. SlowKeccak.Hash(word)]))
            && Hex(fields[1]) == Sender
            && Hex(fields[2]) == "4200000000000000000000000000000000000030"
            && fields[3].Length == 0 && fields[4].Length == 0
            && new BigInteger(fields[5], isUnsigned: true, isBigEndian: true) == 1_000_000
            && fields[6].Length == 0
            && Hex(fields[7]) == Selector + Hex(SlowSecp256k1.Bytes(due));
    }

    /// <summary>Source hash, from, to, mint, value, gas, whether it is a system transaction, data; null for no deposit.</summary>
    private static byte[][]? Fields(byte[] transaction)
    {
        if (transaction is not [0x7e, ..] || SlowRlp.Decode(transaction[1..]) is not List<object> { Count: 8 } list) return null;
        if (!list.All(static f => f is byte[])) return null;
        byte[][] f = [.. list.Cast<byte[]>()];
        bool areSizes = f[0].Length == 32 && f[1].Length == 20 && f[2].Length <= 20 && f[3].Length <= 32 && f[4].Length <= 32;
        return areSizes && f[5].Length <= 8 && f[6].Length <= 8 && f[5] is not [0, ..] && f[6] is not [0, ..] ? f : null;
    }

    private static string Hex(byte[] bytes) => Convert.ToHexStringLower(bytes);
}
