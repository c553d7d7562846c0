using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>Computes the base fee of the next block (EIP-1559; OP Stack specs, "holocene" and "jovian").</summary>
/// <remarks>
/// From Holocene on, the block's extra data contains the parameters:
/// <code>
/// version 0 | denominator, 4 bytes | elasticity, 4 bytes        from Jovian on: version 1, followed by the minimum fee, 8 bytes
/// </code>
/// Earlier blocks use the OP Stack defaults.
/// </remarks>
public static class NextBaseFee
{
    private const uint DefaultElasticity = 6;
    private const uint DefaultDenominator = 50;
    private const uint DefaultDenominatorFromCanyon = 250;
    private const int ParametersSize = 9;
    private const int MinBaseFeeSize = 8;

    /// <param name="payload">The block.</param>
    /// <param name="chain">Its chain.</param>
    public static UInt256 After(ExecutionPayloadView payload, ChainSpec chain)
    {
        ReadOnlySpan<byte> extra = payload.ExtraData;
        bool isCanyon = chain.VersionAt(chain.TimestampOf(payload.BlockNumber + 1)) >= PayloadVersion.V2;
        uint denominator = isCanyon ? DefaultDenominatorFromCanyon : DefaultDenominator;
        uint elasticity = DefaultElasticity;
        ulong minBaseFee = 0;
        ulong used = payload.GasUsed;
        if (chain.Forks[Fork.Holocene] <= payload.Timestamp && extra.Length >= ParametersSize)
        {
            denominator = BinaryPrimitives.ReadUInt32BigEndian(extra[1..]);
            elasticity = BinaryPrimitives.ReadUInt32BigEndian(extra[5..]);
            if (extra.Length >= ParametersSize + MinBaseFeeSize)
            {
                minBaseFee = BinaryPrimitives.ReadUInt64BigEndian(extra[ParametersSize..]);
                used = Math.Max(used, payload.BlobGasUsed);   // the data availability footprint also counts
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
