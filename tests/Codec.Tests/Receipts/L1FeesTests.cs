using System.Buffers.Binary;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Tests.Transactions;
using Xunit;

namespace OpSync.Codec.Tests.Receipts;

/// <summary>L1 data fees, calculated by hand from the formulas in the OP Stack specs.</summary>
public sealed class L1FeesTests
{
    private static readonly byte[] Transaction = [1, 0, 2, 0, 3];   // 3 nonzero bytes, 2 zero bytes

    [Theory]
    [InlineData(0, 0)]
    [InlineData(5, 6)]
    [InlineData(1_000, 21)]
    public void FastLz_length_of_a_run_of_equal_bytes_matches_the_known_value(int count, uint length)
    {
        Assert.Equal(length, FastLz.CompressedLength(new byte[count]));
        Assert.Equal(length, FastLz.CompressedLength([.. Enumerable.Repeat((byte)1, count)]));
    }

    [Theory]
    [InlineData(Fork.Bedrock, 1_194, 8_358_000)]   // 2 * 4 + (3 + 68) * 16 + 50; times 1,000 and 7
    [InlineData(Fork.Regolith, 106, 742_000)]
    public void Fee_before_Ecotone_uses_scalar_and_overhead(Fork fork, ulong gas, ulong fee)
    {
        byte[] call = new byte[260];
        BinaryPrimitives.WriteUInt32BigEndian(call, 0x015d8eb9);
        WriteWord(call, 2, 1_000);
        WriteWord(call, 6, 50);
        WriteWord(call, 7, 7_000_000);
        L1Fees fees = Of(call, fork);
        Assert.Equal(("7", (UInt256)1_000), (fees.Scalar, fees.BaseFee));
        Assert.Equal(((UInt256)fee, (UInt256)gas, 0UL), fees.ComputeFee(Transaction));
    }

    [Theory]
    [InlineData(Fork.Ecotone, 56, 112_105)]       // 56 * (16 * 2 * 1e9 + 3 * 1e7) / 16e6
    [InlineData(Fork.Fjord, 1_600, 3_203_000)]    // 100 bytes at least
    public void Fee_uses_the_blob_base_fee_from_Ecotone_and_compressed_size_from_Fjord(Fork fork, ulong gas, ulong fee)
    {
        L1Fees fees = Of(Packed(0x440a5e20, 164), fork);
        Assert.Equal((null, 2u, 3u, null),
            (fees.Scalar, fees.BaseFeeScalar!.Value, fees.BlobBaseFeeScalar!.Value, fees.DaFootprintScalar));
        Assert.Equal(((UInt256)fee, (UInt256)gas, 0UL), fees.ComputeFee(Transaction));
    }

    [Fact]
    public void Transaction_has_a_DA_footprint_from_Jovian()
    {
        byte[] call = Packed(0x3db6be2b, 178);
        BinaryPrimitives.WriteUInt32BigEndian(call.AsSpan(164), 5);
        BinaryPrimitives.WriteUInt64BigEndian(call.AsSpan(168), 6);
        BinaryPrimitives.WriteUInt16BigEndian(call.AsSpan(176), 400);
        L1Fees fees = Of(call, Fork.Jovian);
        Assert.Equal((5u, 6UL, (ushort)400),
            (fees.OperatorFeeScalar!.Value, fees.OperatorFeeConstant!.Value, fees.DaFootprintScalar!.Value));
        Assert.Equal(40_000UL, fees.ComputeFee(Transaction).Footprint);
    }

    private static byte[] Packed(uint selector, int size)
    {
        byte[] call = new byte[size];
        BinaryPrimitives.WriteUInt32BigEndian(call, selector);
        BinaryPrimitives.WriteUInt32BigEndian(call.AsSpan(4), 2);
        BinaryPrimitives.WriteUInt32BigEndian(call.AsSpan(8), 3);
        BinaryPrimitives.WriteUInt64BigEndian(call.AsSpan(60), 1_000_000_000);
        BinaryPrimitives.WriteUInt64BigEndian(call.AsSpan(92), 10_000_000);
        return call;
    }

    private static void WriteWord(byte[] call, int index, ulong value) =>
        BinaryPrimitives.WriteUInt64BigEndian(call.AsSpan(4 + (32 * index) + 24), value);

    private static L1Fees Of(byte[] call, Fork fork)
    {
        ChainSpec chain = new(1, default, 0, default, ForkSchedule.FromGenesis(fork), new BlockTime(0, 2_000));
        ExecutionPayload payload = new() { Timestamp = 1 };
        payload.Transactions.Add(TransactionText.Read(Encoding.UTF8.GetBytes($$"""
            {
              "type": "0x7e", "sourceHash": "{{default(Hash32)}}", "from": "{{default(Address)}}", "value": "0x0", "gas": "0x0",
              "input": "0x{{Convert.ToHexString(call)}}"
            }
            """)));
        PayloadVersion version = chain.VersionAt(1);
        ExecutionPayloadView.Read(payload.ToSsz(version), version, out ExecutionPayloadView view);
        return L1Fees.From(view, chain)!;
    }
}
