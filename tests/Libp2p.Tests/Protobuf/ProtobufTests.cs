using System.Buffers;
using OpSync.Libp2p.Protobuf;
using Xunit;

namespace OpSync.Libp2p.Tests.Protobuf;

public sealed class ProtobufTests
{
    [Fact]
    public void Reader_walks_every_wire_type()
    {
        byte[] message = Convert.FromHexString("08" + "9601" + "12" + "03616263" + "1d" + "04030201" + "21" + "0807060504030201");
        ProtobufReader reader = new(message);

        Assert.True(reader.Next());
        Assert.Equal((1, WireType.Varint, 150UL), (reader.Field, reader.Wire, reader.Number));
        Assert.True(reader.Next());
        Assert.Equal((2, WireType.Bytes, "616263"), (reader.Field, reader.Wire, Convert.ToHexString(reader.Bytes)));
        Assert.True(reader.Next());
        Assert.Equal((3, WireType.Fixed32, 0x01020304UL), (reader.Field, reader.Wire, reader.Number));
        Assert.True(reader.Next());
        Assert.Equal((4, WireType.Fixed64, 0x0102030405060708UL), (reader.Field, reader.Wire, reader.Number));
        Assert.False(reader.Next());
        Assert.False(reader.Malformed);
    }

    [Theory]
    [InlineData("08")]                          // a tag without a value
    [InlineData("00")]                          // field 0
    [InlineData("0b")]                          // a group
    [InlineData("0f")]                          // wire type 7
    [InlineData("1203" + "6162")]               // bytes that end early
    [InlineData("0d" + "000000")]
    [InlineData("09" + "00000000000000")]
    [InlineData("12" + "ffffffffffffffffff01")] // a length of 2^64 - 1
    [InlineData("08" + "ffffffffffffffffff02")] // a number beyond 64 bits
    [InlineData("8080808010" + "00")]           // field 2^29
    public void Reader_flags_a_malformed_message(string hex)
    {
        ProtobufReader reader = new(Convert.FromHexString(hex));
        while (reader.Next()) Assert.Fail("There is no whole field to find.");
        Assert.True(reader.Malformed);
        Assert.False(reader.Next());
    }

    [Fact]
    public void Reader_accepts_a_non_minimal_varint()
    {
        ProtobufReader reader = new([0x08, 0x81, 0x00]);
        Assert.True(reader.Next());
        Assert.Equal(1UL, reader.Number);
    }

    [Fact]
    public void Reader_stops_at_its_field_limit()
    {
        ProtobufReader reader = new([0x08, 1, 0x08, 2, 0x08, 3], fieldsMax: 2);
        Assert.True(reader.Next());
        Assert.True(reader.Next());
        Assert.False(reader.Next());
        Assert.True(reader.Malformed);
    }

    [Fact]
    public void Written_fields_round_trip()
    {
        ArrayBufferWriter<byte> buffer = new();
        ProtobufWriter writer = new(buffer);
        writer.WriteVarint(1, ulong.MaxValue);
        writer.WriteBytes(200, new byte[300]);
        writer.WriteString(3, "snö");

        ProtobufReader reader = new(buffer.WrittenSpan);
        Assert.True(reader.Next());
        Assert.Equal((1, ulong.MaxValue), (reader.Field, reader.Number));
        Assert.True(reader.Next());
        Assert.Equal((200, 300), (reader.Field, reader.Bytes.Length));
        Assert.True(reader.Next());
        Assert.Equal((3, "snö"), (reader.Field, System.Text.Encoding.UTF8.GetString(reader.Bytes)));
        Assert.False(reader.Next() || reader.Malformed);
    }
}
