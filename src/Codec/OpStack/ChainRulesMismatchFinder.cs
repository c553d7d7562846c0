using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Snappy;

namespace OpSync.Codec.OpStack;

/// <summary>Checks whether a rejected response would be a valid block under another payload version.</summary>
/// <remarks>
/// Used only for fault attribution and diagnostics; the block is never accepted. A malicious peer that sends such blocks only
/// delays its penalty until the real block at that height is known.
/// </remarks>
internal static class ChainRulesMismatchFinder
{
    /// <summary>Version numbers on the wire that a later protocol might use. Greater ones are junk.</summary>
    internal const uint WireVersionMax = 15;

    /// <summary>Bytes by which the fixed part of a later layout may exceed the latest one that is known.</summary>
    private const uint GrowthMax = 1_024;

    private static readonly PayloadVersion[] Versions = Enum.GetValues<PayloadVersion>();

    /// <summary>Returns the mismatch, or null if the response is invalid under any rules.</summary>
    /// <param name="response">All bytes of the response.</param>
    /// <param name="number">The requested height.</param>
    /// <param name="scratch">Buffer for the decompressed content; overwritten.</param>
    /// <param name="backend">Instruction set for hashing.</param>
    public static ChainRulesMismatch? Find(
        ChainSpec chain, ReadOnlySpan<byte> response, ulong number, Span<byte> scratch, KeccakBackend backend)
    {
        if (response.Length < PayloadByNumber.ResponseHeaderSize || response[0] != (byte)ResultCode.Success) return null;
        uint wireVersion = BinaryPrimitives.ReadUInt32LittleEndian(response[1..]);
        if (wireVersion > WireVersionMax) return null;
        if (SnappyFraming.Decode(response[PayloadByNumber.ResponseHeaderSize..], scratch, out int length, out _)
            != SnappyFault.None)
        {
            return null;
        }

        ReadOnlySpan<byte> ssz = scratch[..length];
        ulong timeExpected = chain.TimestampOf(number);
        PayloadVersion latest = Versions[^1];
        if (wireVersion > latest.ToWire()) return Unknown();
        foreach (PayloadVersion version in Versions)
        {
            if (version.ToWire() != wireVersion
                || ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload) != PayloadFault.None)
            {
                continue;
            }

            if (payload.BlockNumber != number || payload.Transactions.ContainsEmpty()
                || payload.ComputeBlockHash(backend) != payload.BlockHash)
            {
                return null;
            }

            return Compare(chain, version, in payload);
        }

        // The fixed part of a layout ends where the extra data begins, and so far each layout only added to the one before.
        if (wireVersion != latest.ToWire() || ssz.Length < PayloadLayout.PrefixSize(latest) + PayloadLayout.FixedSize(latest))
            return null;
        ReadOnlySpan<byte> body = ssz[PayloadLayout.PrefixSize(latest)..];
        uint extraDataAt = BinaryPrimitives.ReadUInt32LittleEndian(body[PayloadLayout.ExtraDataOffset..]);
        bool isLater = extraDataAt > PayloadLayout.FixedSize(latest)
            && extraDataAt <= PayloadLayout.FixedSize(latest) + GrowthMax && extraDataAt <= body.Length;
        return isLater && BinaryPrimitives.ReadUInt64LittleEndian(body[PayloadLayout.BlockNumber..]) == number ? Unknown() : null;

        ChainRulesMismatch Unknown() =>
            new(ChainRulesMismatchKind.UnknownFork, number, default, default, false, 0, timeExpected, 0);
    }

    private static ChainRulesMismatch? Compare(ChainSpec chain, PayloadVersion found, in ExecutionPayloadView payload)
    {
        ulong number = payload.BlockNumber;
        ulong timeExpected = chain.TimestampOf(number);
        PayloadVersion expected = chain.VersionAt(timeExpected);
        if (payload.Timestamp != timeExpected)
        {
            return new ChainRulesMismatch(
                ChainRulesMismatchKind.OtherTime, number, payload.BlockHash, default,
                false, payload.Timestamp, timeExpected, BlockTimeOf(chain, in payload));
        }

        if (found == expected) return null;
        Fork fork = FirstWith(found > expected ? found : expected);
        return new ChainRulesMismatch(
            found > expected ? ChainRulesMismatchKind.NewerFork : ChainRulesMismatchKind.OlderFork,
            number, payload.BlockHash, fork, chain.Forks[fork] is not null, payload.Timestamp, timeExpected, 0);
    }

    /// <summary>Returns the constant block time since genesis that would explain the block's timestamp, or 0.</summary>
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
