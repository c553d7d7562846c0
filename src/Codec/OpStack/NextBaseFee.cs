using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>The base fee that follows from a block for the next one (EIP-1559; OP Stack specs, "holocene" and
/// "jovian").</summary>
/// <remarks>
/// From Holocene on, the extra data of the block says how fast the fee moves:
/// <code>
/// version 0 | denominator, 4 bytes | elasticity, 4 bytes        from Jovian on: version 1, and behind it the least fee, 8 bytes
/// </code>
/// Until then these are the usual ones of the OP Stack.
/// </remarks>
public static class NextBaseFee
{
    private const uint DefaultElasticity = 6, DefaultDenominator = 50, DefaultDenominatorFromCanyon = 250;
    private const int ParametersSize = 9, MinBaseFeeSize = 8;

    /// <param name="payload">The block.</param>
    /// <param name="chain">Its chain.</param>
    public static UInt256 After(ExecutionPayloadView payload, ChainSpec chain)
    {
        ReadOnlySpan<byte> extra = payload.ExtraData;
        bool isCanyon = chain.VersionAt(chain.TimestampOf(payload.BlockNumber + 1)) >= PayloadVersion.V2;
        uint denominator = isCanyon ? DefaultDenominatorFromCanyon : DefaultDenominator;
        uint elasticity = DefaultElasticity;
        ulong minBaseFee = 0, used = payload.GasUsed;
        if (chain.Forks[Fork.Holocene] <= payload.Timestamp && extra.Length >= ParametersSize)
        {
            denominator = BinaryPrimitives.ReadUInt32BigEndian(extra[1..]);
            elasticity = BinaryPrimitives.ReadUInt32BigEndian(extra[5..]);
            if (extra.Length >= ParametersSize + MinBaseFeeSize)
            {
                minBaseFee = BinaryPrimitives.ReadUInt64BigEndian(extra[ParametersSize..]);
                used = Math.Max(used, payload.BlobGasUsed);   // the room that data takes on L1 counts as well
            }
        }

        UInt256 before = payload.BaseFeePerGas;
        UInt128 fee = new(before.U1, before.U0);   // no chain gets near 2^128 wei
        ulong target = payload.GasLimit / Math.Max(1, elasticity);
        if (target > 0 && denominator > 0 && used != target)
        {
            ulong gasDelta = used > target ? used - target : target - used;
            UInt128 step = fee * gasDelta / target / denominator;
            fee = used > target ? fee + UInt128.Max(step, 1) : fee - UInt128.Min(step, fee);
        }

        fee = UInt128.Max(fee, minBaseFee);
        return new UInt256((ulong)fee, (ulong)(fee >> 64), 0, 0);
    }
}
