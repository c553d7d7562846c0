using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Records;

public class NodeRecordTests
{
    private const string Eip778 =
        "enr:-IS4QHCYrYZbAKWCBRlAy5zzaDZXJBGkcnh4MHcBFZntXNFrdvJjX04jRzjzCBOonrkTfj499SZuOh8R33Ls8RRcy5wBgmlkgnY0gmlwhH8A"
        + "AAGJc2VjcDI1NmsxoQPKY0yuDUmstAHYpMa2_oxVtw0RW_QAdpzBQA8yWM0xOIN1ZHCCdl8";

    private static NodeKey Key => Keys.Read("b71c71a67e1177ad4e901695e1b4b9ee17ae16c6668d313eac2f96dbcda3f291");

    [Fact]
    public void Eip_778_record_is_reproduced_and_parsed()
    {
        NodeRecord made = new NodeRecordBuilder().SetEndpoint(IPAddress.Loopback, 30303, tcp: null).Sign(Key, 1);
        Assert.True(NodeRecord.TryParse(Eip778, out NodeRecord? read));

        Assert.Equal(Eip778, made.ToString());
        Assert.Equal("0xa448f24c6d18e575453db13171562b71999873db5b286df957af199ec94617f7", read.Id.ToString());
        Assert.Equal((1ul, new IPEndPoint(IPAddress.Loopback, 30303), null), (read.Seq, read.GetUdp(), read.GetTcp()));
        Assert.Null(read.GetUdp(AddressFamily.InterNetworkV6));
    }

    [Fact]
    public void Execution_client_record_has_a_fork_id_and_no_op_stack_chain_id()
    {
        Assert.True(NodeRecord.TryParse(
                "enr:-Jy4QJkRhvu6RoCt1pxhhBw8Wg-TARL0uGz9QFN5Ix5TA_SZYGNVpmwqC6D_59gi27MNymdO3QeRP1nMK4113oY_NGeGAaKVjiyD"
                + "g2V0aMfGhGUb0RaAgmlkgnY0gmlwhH8AAAGJc2VjcDI1NmsxoQLMduZ9pxKfiQUv4e7Pu8rowFBIkAGV0CicGJvd7gOGyYRzbmFwwIN0"
                + "Y3CCJUw", out NodeRecord? record));

        Assert.Equal(new ForkId(0x651bd116, 0), record.ForkId);
        Assert.Equal(new IPEndPoint(IPAddress.Loopback, 9548), record.GetTcp());
        Assert.True(record.Has("snap"));
        Assert.Null(record.OpStackChainId);
    }

    [Fact]
    public void Consensus_client_record_has_an_op_stack_chain_id_and_no_fork_id()
    {
        Assert.True(NodeRecord.TryParse(
                "enr:-J24QNz9lbrKbN4iSmmjtnr7SjUMk4zB7f1krHZcTZx-JRKZd0kA2gjufUROD6T3sOWDVDnFJRvqBBo62zuF-hYCohOGAYiOoEyE"
                + "gmlkgnY0gmlwhAPniryHb3BzdGFja4OFQgCJc2VjcDI1NmsxoQKNVFlCxh_B-716tTs-h1vMzZkSs1FTu_OYTNjgufplG4N0Y3CCJAaD"
                + "dWRwgiQG", out NodeRecord? record));

        Assert.Equal((8453ul, null), (record.OpStackChainId, record.ForkId));
    }

    [Fact]
    public void Record_with_all_entries_round_trips_within_the_size_limit()
    {
        ForkId forkId = new(uint.MaxValue, 1_799_683_201);
        NodeRecord record = new NodeRecordBuilder()
            .SetEndpoint(IPAddress.Parse("198.51.100.7"), 30303, 30304)
            .SetEndpoint(IPAddress.Parse("2001:db8::7"), 9222, 9223)
            .SetForkId(forkId).SetOpStack(11_155_420).Sign(Key, ulong.MaxValue);

        Assert.True(NodeRecord.TryRead(record.Bytes, out NodeRecord? read));
        Assert.Equal((ulong.MaxValue, forkId, 11_155_420ul), (read.Seq, read.ForkId, read.OpStackChainId));
        Assert.Equal(IPEndPoint.Parse("198.51.100.7:30303"), read.GetUdp());
        Assert.Equal(IPEndPoint.Parse("198.51.100.7:30304"), read.GetTcp());
        Assert.Equal(IPEndPoint.Parse("[2001:db8::7]:9222"), read.GetUdp(AddressFamily.InterNetworkV6));
        Assert.Equal(IPEndPoint.Parse("[2001:db8::7]:9223"), read.GetTcp(AddressFamily.InterNetworkV6));
    }

    [Theory]
    [InlineData("eth", "c7c684651bd11680", 0x651bd116u, 0ul)]
    [InlineData("opel", "cbca84cf39487c846b284a2c", 0xcf39487cu, 0x6b284a2cul)]
    [InlineData("eth", "88c7c68421945ce080", 0x21945ce0u, 0ul)]   // as a byte string, by op-reth
    public void Fork_id_is_read_as_list_and_as_byte_string(string key, string value, uint hash, ulong next)
    {
        NodeRecordBuilder builder = new();
        Assert.Equal(new ForkId(hash, next), builder.Set(key, Convert.FromHexString(value)).Sign(Key, 1).ForkId);

        // If both are present, eth is the newer one.
        builder.SetForkId(new ForkId(1, 2)).Set("eth", Convert.FromHexString(value));
        if (key == "eth") Assert.Equal(new ForkId(hash, next), builder.Sign(Key, 1).ForkId);
    }

    [Fact]
    public void Malformed_entry_is_treated_as_missing()
    {
        NodeRecordBuilder builder = new();
        builder.SetEndpoint(IPAddress.Loopback, 1, 2).SetForkId(new ForkId(1, 2)).SetOpStack(10);
        foreach (string key in (string[])["ip", "eth", "opel", "opstack"]) builder.Set(key, [0xc1, 0x80]);
        NodeRecord record = builder.Sign(Key, 1);

        Assert.Equal((null, null, null, null), (record.GetUdp(), record.GetTcp(), record.ForkId, record.OpStackChainId));
    }

    [Fact]
    public void Record_can_grow_to_300_bytes_and_signing_a_larger_one_throws()
    {
        NodeRecordBuilder builder = new();
        int size = 0;
        for (int length = 2; size < NodeRecord.SizeMax; length++)
        {
            byte[] value = new byte[RlpWriter.HeaderSizeMax + length];
            RlpWriter writer = new(value);
            writer.WriteString(new byte[length]);
            size = builder.Set("x", value.AsSpan(0, writer.Written)).Sign(Key, 1).Bytes.Length;
        }

        Assert.Throws<InvalidOperationException>(() => builder.Set("y", [0x80]).Sign(Key, 1));
    }

    [Fact]
    public void Every_truncation_and_every_flipped_bit_is_rejected()
    {
        NodeRecord record = new NodeRecordBuilder().SetEndpoint(IPAddress.Loopback, 1, 2).SetForkId(new(1, 2)).Sign(Key, 7);
        byte[] bytes = record.Bytes.ToArray();
        for (int length = 0; length < bytes.Length; length++) Assert.False(NodeRecord.TryRead(bytes.AsSpan(0, length), out _));
        Assert.False(NodeRecord.TryRead([.. bytes, 0x80], out _));
        for (int bit = 0; bit < 8 * bytes.Length; bit++)
        {
            bytes[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.False(NodeRecord.TryRead(bytes, out _));
            bytes[bit / 8] ^= (byte)(1 << (bit % 8));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("enr:")]
    [InlineData("enr:====")]
    [InlineData("enr:a b")]
    [InlineData("enode://")]
    public void Text_that_is_not_a_record_is_rejected(string text) => Assert.False(NodeRecord.TryParse(text, out _));
}
