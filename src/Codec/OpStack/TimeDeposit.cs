using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>
/// The second transaction of every Base block from Denim on. Five blocks share a timestamp in seconds, and this deposit carries
/// the milliseconds.
/// </summary>
/// <remarks>
/// The deposit is fully determined by the block's number and time.
/// Source: docs.base.org, Denim, "200ms Native Blocks". From Lagoon on, OP chains have a different contract at the same address,
/// so the deposit is identified by sender and selector, and only on chains with Denim.
/// </remarks>
public static class TimeDeposit
{
    /// <summary>Its size in bytes.</summary>
    public const int Size = 122;

    private const int SourceHashAt = 4;
    private const int SenderAt = 37;
    private const int SelectorAt = 86;
    private const int MillisecondsAt = Size - sizeof(ushort);
    private const int WordSize = 32;
    private const byte SourceDomain = 3;

    /// <summary>The deposit without what differs between blocks: its source hash and the milliseconds.</summary>
    private static readonly byte[] Template = Convert.FromHexString(
        "7ef877a0" + Zeros                                        // type, list, source hash
        + "94deaddeaddeaddeaddeaddeaddeaddeaddead0001"            // from
        + "944200000000000000000000000000000000000030"            // to
        + "8080830f424080"                                        // mint 0, value 0, gas 1,000,000, not a system transaction
        + "a486bdf394" + Zeros);                                  // data: setTimestampMillisPart(uint16)

    private const string Zeros = "0000000000000000000000000000000000000000000000000000000000000000";

    /// <summary>Writes the deposit of a block.</summary>
    /// <param name="number">Height of the block.</param>
    /// <param name="milliseconds">Its part of the second, 0 to 999.</param>
    /// <param name="target">Room for <see cref="Size"/> bytes.</param>
    public static void Write(ulong number, int milliseconds, Span<byte> target)
    {
        // The source hash is keccak(domain, keccak(number)), with each number in a word.
        Span<byte> words = stackalloc byte[2 * WordSize];
        words.Clear();
        BinaryPrimitives.WriteUInt64BigEndian(words[^sizeof(ulong)..], number);
        Keccak256.Hash(words[WordSize..]).CopyTo(words[WordSize..]);
        words[WordSize - 1] = SourceDomain;

        Template.CopyTo(target);
        Keccak256.Hash(words).CopyTo(target[SourceHashAt..]);
        BinaryPrimitives.WriteUInt16BigEndian(target[MillisecondsAt..], (ushort)milliseconds);
    }

    /// <summary>
    /// Returns the Unix time in milliseconds of a block that has this deposit, or null. Users cannot choose a deposit's source
    /// hash, so no other deposit can imitate it.
    /// </summary>
    public static ulong? TimeOf(in ExecutionPayloadView block)
    {
        if (block.Transactions.Count < 2 || block.Transactions[1].Length != Size) return null;
        ReadOnlySpan<byte> deposit = block.Transactions[1];
        ushort milliseconds = BinaryPrimitives.ReadUInt16BigEndian(deposit[MillisecondsAt..]);
        Span<byte> expected = stackalloc byte[Size];
        if (milliseconds >= 1_000 || deposit[0] != Template[0]) return null;
        Write(block.BlockNumber, milliseconds, expected);
        return deposit.SequenceEqual(expected) ? (block.Timestamp * 1_000) + milliseconds : null;
    }

    /// <summary>
    /// Validates a block's time deposit: exactly one from Denim on, and none before. Always true on chains without Denim.
    /// </summary>
    public static bool IsValid(ChainSpec chain, in ExecutionPayloadView block)
    {
        if (chain.FirstDenimBlock is not { } first) return true;
        bool isDue = block.BlockNumber >= first;
        if (isDue && !HasExpectedDeposit(chain, in block)) return false;
        for (int i = 0; i < block.Transactions.Count; i++)
        {
            if ((i != 1 || !isDue) && SetsTime(block.Transactions[i])) return false;
        }

        return true;
    }

    private static bool HasExpectedDeposit(ChainSpec chain, in ExecutionPayloadView block)
    {
        if (block.Timestamp != chain.TimestampOf(block.BlockNumber) || block.Transactions.Count < 2) return false;
        Span<byte> expected = stackalloc byte[Size];
        Write(block.BlockNumber, chain.TimeOf(block.BlockNumber).Millisecond, expected);
        return block.Transactions[1].SequenceEqual(expected);
    }

    private static bool SetsTime(ReadOnlySpan<byte> transaction) =>
        L1Attributes.TryReadDeposit(transaction, out ReadOnlySpan<byte> from, out ReadOnlySpan<byte> data)
        && from.SequenceEqual(Template.AsSpan(SenderAt, Address.Size))
        && data.StartsWith(Template.AsSpan(SelectorAt, sizeof(uint)));
}
