using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Snappy;

namespace OpSync.Codec.OpStack;

/// <summary>Looks at an answer that was refused, and finds out whether another layout would make a good block of it.</summary>
/// <remarks>Only for blame and for words: what is found here is never accepted. A liar who sends such blocks gains nothing but that his
/// charge waits until the true block of the height is known.</remarks>
internal static class ChainRulesMismatchFinder
{
    /// <summary>Version numbers on the wire that a later protocol might use. Greater ones are junk.</summary>
    internal const uint WireVersionMax = 15;

    /// <summary>Bytes by which the fixed part of a later layout may exceed the latest one that is known.</summary>
    private const uint GrowthMax = 1_024;

    private static readonly PayloadVersion[] s_versions = Enum.GetValues<PayloadVersion>();

    /// <summary>What speaks for wrong rules, or null if the answer is bad by any rules.</summary>
    /// <param name="response">All bytes of the answer.</param>
    /// <param name="number">The height asked for.</param>
    /// <param name="scratch">Room for the content; it is overwritten.</param>
    /// <param name="backend">Instructions to hash with.</param>
    public static ChainRulesMismatch? Find(ChainSpec chain, ReadOnlySpan<byte> response, ulong number, Span<byte> scratch, KeccakBackend backend)
    {
        if (response.Length < PayloadByNumber.ResponseHeaderSize || response[0] != (byte)ResultCode.Success) return null;
        uint wireVersion = BinaryPrimitives.ReadUInt32LittleEndian(response[1..]);
        if (wireVersion > WireVersionMax) return null;
        if (SnappyFraming.Decode(response[PayloadByNumber.ResponseHeaderSize..], scratch, out int length, out _) != SnappyFault.None) return null;

        ReadOnlySpan<byte> ssz = scratch[..length];
        ulong timeExpected = chain.TimestampOf(number);
        PayloadVersion latest = s_versions[^1];
        if (wireVersion > latest.ToWire()) return Unknown();
        foreach (PayloadVersion version in s_versions)
        {
            if (version.ToWire() != wireVersion || ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload) != PayloadFault.None) continue;
            if (payload.BlockNumber != number || payload.Transactions.ContainsEmpty() || payload.ComputeBlockHash(backend) != payload.BlockHash) return null;
            return Compare(chain, version, in payload);
        }

        // The fixed part of a layout ends where the extra data begins, and so far each layout only added to the one before.
        if (wireVersion != latest.ToWire() || ssz.Length < PayloadLayout.PrefixSize(latest) + PayloadLayout.FixedSize(latest)) return null;
        ReadOnlySpan<byte> body = ssz[PayloadLayout.PrefixSize(latest)..];
        uint extraDataAt = BinaryPrimitives.ReadUInt32LittleEndian(body[PayloadLayout.ExtraDataOffset..]);
        bool isLater = extraDataAt > PayloadLayout.FixedSize(latest) && extraDataAt <= PayloadLayout.FixedSize(latest) + GrowthMax && extraDataAt <= body.Length;
        return isLater && BinaryPrimitives.ReadUInt64LittleEndian(body[PayloadLayout.BlockNumber..]) == number ? Unknown() : null;

        ChainRulesMismatch Unknown() => new(ChainRulesMismatchKind.UnknownFork, number, default, default, false, 0, timeExpected, 0);
    }

    private static ChainRulesMismatch? Compare(ChainSpec chain, PayloadVersion found, in ExecutionPayloadView payload)
    {
        ulong number = payload.BlockNumber, timeExpected = chain.TimestampOf(number);
        PayloadVersion expected = chain.VersionAt(timeExpected);
        if (payload.Timestamp != timeExpected)
            return new ChainRulesMismatch(ChainRulesMismatchKind.OtherTime, number, payload.BlockHash, default, false, payload.Timestamp, timeExpected, BlockTimeOf(chain, in payload));
        if (found == expected) return null;
        Fork fork = FirstWith(found > expected ? found : expected);
        return new ChainRulesMismatch(
            found > expected ? ChainRulesMismatchKind.NewerFork : ChainRulesMismatchKind.OlderFork,
            number, payload.BlockHash, fork, chain.Forks[fork] is not null, payload.Timestamp, timeExpected, 0);
    }

    /// <summary>The block time by which a block has its timestamp if all before it came at the same distance, or 0.</summary>
    private static ulong BlockTimeOf(ChainSpec chain, in ExecutionPayloadView payload)
    {
        if (payload.BlockNumber <= chain.Genesis.Number || payload.Timestamp <= chain.GenesisTime) return 0;
        UInt128 passed = (UInt128)(payload.Timestamp - chain.GenesisTime) * 1_000;
        (UInt128 distance, UInt128 rest) = UInt128.DivRem(passed, payload.BlockNumber - chain.Genesis.Number);
        return rest == 0 && distance <= BlockTime.MillisecondsMax ? (ulong)distance : 0;
    }

    private static Fork FirstWith(PayloadVersion version)
    {
        Fork fork = Fork.Bedrock;
        while ((int)fork < ForkSchedule.Count - 1 && ForkSchedule.FromGenesis(fork).VersionAt(0) < version) fork++;
        return fork;
    }
}
