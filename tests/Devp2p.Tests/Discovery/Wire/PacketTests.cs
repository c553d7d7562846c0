using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Crypto;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;
using OpSync.PeerKit.Discovery;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery.Wire;

/// <summary>The packets of discv5-wire-test-vectors, read and written.</summary>
public class PacketTests
{
    private const string Ping =
        "00000000000000000000000000000000088b3d4342774649325f313964a39e55ea96c005ad52be8c7560413a7008f16c9e6d2f43bbea8814"
        + "a546b7409ce783d34c4f53245d08dab84102ed931f66d1492acb308fa1c6715b9d139b81acbdcc";

    private const string WhoAreYou =
        "00000000000000000000000000000000088b3d434277464933a1ccc59f5967ad1d6035f15e528627dde75cd68292f9e6c27d6b66c8100a87"
        + "3fcbaed4e16b8d";

    private const string Handshake =
        "00000000000000000000000000000000088b3d4342774649305f313964a39e55ea96c005ad521d8c7560413a7008f16c9e6d2f43bbea8814"
        + "a546b7409ce783d34c4f53245d08da4bb252012b2cba3f4f374a90a75cff91f142fa9be3e0a5f3ef268ccb9065aeecfd67a999e7fdc137e0"
        + "62b2ec4a0eb92947f0d9a74bfbf44dfba776b21301f8b65efd5796706adff216ab862a9186875f9494150c4ae06fa4d1f0396c93f215fa4e"
        + "f524f1eadf5f0f4126b79336671cbcf7a885b1f8bd2a5d839cf8";

    private const string HandshakeWithRecord =
        "00000000000000000000000000000000088b3d4342774649305f313964a39e55ea96c005ad539c8c7560413a7008f16c9e6d2f43bbea8814"
        + "a546b7409ce783d34c4f53245d08da4bb23698868350aaad22e3ab8dd034f548a1c43cd246be98562fafa0a1fa86d8e7a3b95ae78cc2b988"
        + "ded6a5b59eb83ad58097252188b902b21481e30e5e285f19735796706adff216ab862a9186875f9494150c4ae06fa4d1f0396c93f215fa4e"
        + "f524e0ed04c3c21e39b1868e1ca8105e585ec17315e755e6cfc4dd6cb7fd8e1a1f55e49b4b5eb024221482105346f3c82b15fdaae36a3bb1"
        + "2a494683b4a3c7f2ae41306252fed84785e2bbff3b022812d0882f06978df84a80d443972213342d04b9048fc3b1d5fcb1df0f822152eced"
        + "6da4d3f6df27e70e4539717307a0208cd208d65093ccab5aa596a34d7511401987662d8cf62b139471";

    private const string ChallengeHead =
        "000000000000000000000000000000006469736376350001010102030405060708090a0b0c00180102030405060708090a0b0c0d0e0f10";

    private static readonly NodeKey KeyA = Keys.Read("eef77acb6c6a6eebc5b363a475ac583ec7eccdb42b6481424c60f59aa326547f");
    private static readonly NodeKey KeyB = Keys.Read("66fb62bfbd66b9177a138c1e5cddbe4f7c30c343e94e68df8769459cb1cde628");
    private static readonly Hash32 A = KeyA.PublicKey.Id, B = KeyB.PublicKey.Id;

    public static TheoryData<string> All => [Ping, WhoAreYou, Handshake, HandshakeWithRecord];

    [Fact]
    public void Ping_is_read_and_written()
    {
        Packet packet = Read(Ping);
        Assert.Equal((PacketFlag.Message, A), (packet.Flag, new Hash32(packet.AuthData)));
        Assert.Equal("ffffffffffffffffffffffff", Convert.ToHexStringLower(packet.Nonce));
        Assert.Equal((2ul, new RequestId(1, 4)), ReadPing(packet, new byte[16]));
        Assert.Equal(Ping, Write(PacketFlag.Message, A.Bytes, new byte[16], 2));
    }

    [Fact]
    public void Who_are_you_is_read_and_written()
    {
        Packet packet = Read(WhoAreYou);
        Assert.Equal(PacketFlag.WhoAreYou, packet.Flag);
        Assert.Equal(ChallengeHead + "0000000000000000", Convert.ToHexStringLower(packet.Head));

        using FixedRandom zeros = new(0);
        byte[] written = Packet.MakeHead("discv5"u8, PacketFlag.WhoAreYou, packet.Nonce, packet.AuthData, zeros);
        Packet.Mask(written, B);
        Assert.Equal(WhoAreYou, Convert.ToHexStringLower(written));
    }

    [Theory]
    [InlineData(Handshake, 1, "4f9fac6de7567d1e3b1241dffe90f662")]
    [InlineData(HandshakeWithRecord, 0, "53b1c075f41876423154e157470c2f48")]
    public void Handshake_is_read_and_written(string hex, byte knownSeq, string readKey)
    {
        byte[] challenge = Convert.FromHexString($"{ChallengeHead}00000000000000{knownSeq:x2}"), keys = new byte[32];
        using NodeKey ephemeral = Keys.Read("0288ef00023598499cb6c940146d050d2b1fb914198c327f76aad590bead68b6");
        Packet packet = Read(hex);

        Assert.Equal(PacketFlag.Handshake, packet.Flag);
        Assert.True(IdentityProof.TryRead(packet.AuthData, KeyA.PublicKey, challenge, B, out NodePublicKey? read));
        Assert.Equal(ephemeral.PublicKey, read);
        SessionKeys.Derive(KeyB, read, A, B, challenge, keys);
        Assert.Equal(readKey, Convert.ToHexStringLower(keys.AsSpan(0, 16)));
        Assert.Equal((1ul, new RequestId(1, 4)), ReadPing(packet, keys[..16]));

        ReadOnlySpan<byte> record = packet.AuthData[IdentityProof.AuthSize..];
        Assert.Equal(knownSeq == 0, NodeRecord.TryRead(record, out NodeRecord? sender) && sender.Id == A);
        byte[] authData = new byte[IdentityProof.AuthSize + record.Length];
        IdentityProof.Write(authData, KeyA, ephemeral.PublicKey, challenge, B);
        record.CopyTo(authData.AsSpan(IdentityProof.AuthSize));
        SessionKeys.Derive(ephemeral, KeyB.PublicKey, A, B, challenge, keys);
        Assert.Equal(hex, Write(PacketFlag.Handshake, authData, keys[..16], 1));

        // Created for another challenge, by another node, or for another recipient.
        Assert.False(IdentityProof.TryRead(packet.AuthData, KeyA.PublicKey, challenge[..^1], B, out _));
        Assert.False(IdentityProof.TryRead(packet.AuthData, KeyB.PublicKey, challenge, B, out _));
        Assert.False(IdentityProof.TryRead(packet.AuthData, KeyA.PublicKey, challenge, A, out _));
    }

    [Fact]
    public void Key_derivation_and_id_signature_match_the_discv5_test_vectors()
    {
        const string secret = "fb757dc581730490a1d7a00deea65e9b1936924caaea8f44d476014856b68736";
        byte[] challenge = Convert.FromHexString(ChallengeHead + "0000000000000000");
        byte[] keys = new byte[32], authData = new byte[IdentityProof.AuthSize];
        using NodeKey key = Keys.Read(secret);
        Assert.True(NodePublicKey.TryRead(
            Convert.FromHexString(
                "0317931e6e0840220642f230037d285d122bc59063221ef3226b1f403ddc69ca91"), out NodePublicKey? other));

        SessionKeys.Derive(key, other, A, B, challenge, keys);
        Assert.Equal("dccc82d81bd610f4f76d3ebe97a40571ac74bb8773749920b0d3a8881c173ec5", Convert.ToHexStringLower(keys));

        Assert.True(NodePublicKey.TryRead(
            Convert.FromHexString(
                "039961e4c2356d61bedb83052c115d311acb3a96f5777296dcf297351130266231"), out NodePublicKey? ephemeral));
        IdentityProof.Write(authData, key, ephemeral, challenge, B);
        Assert.Equal(
            "94852a1e2318c4e5e9d422c98eaf19d1d90d876b29cd06ca7cb7546d0fff7b484fe86c09a064fe72bdbef73ba8e9c34df0cd2b53e9d6"
            + "5528c2c7f336d5dfc6e6",
            Convert.ToHexStringLower(authData.AsSpan(34, 64)));
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Truncated_packet_is_rejected_or_fails_decryption(string hex)
    {
        byte[] whole = Convert.FromHexString(hex);
        using AesCtr mask = Packet.CreateMask(B);
        for (int length = 0; length < whole.Length; length++)
        {
            if (!Packet.TryRead(whole.AsSpan(0, length).ToArray(), mask, "discv5"u8, out Packet packet)) continue;
            Assert.NotEqual(PacketFlag.WhoAreYou, packet.Flag);
            using Session session = new(default, new byte[16], new byte[16]);
            Assert.Null(session.Open(packet));
        }
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Mutated_packet_never_throws(string hex)
    {
        Random random = Seeds.Create(hex.Length);
        using AesCtr mask = Packet.CreateMask(B);
        for (int i = 0; i < 10_000; i++)
        {
            byte[] changed = Convert.FromHexString(hex);
            for (int n = random.Next(1, 4); n > 0; n--) changed[random.Next(16, changed.Length)] = (byte)random.Next(256);
            if (!Packet.TryRead(changed, mask, "discv5"u8, out Packet packet)) continue;
            Assert.Equal(changed.Length, packet.Head.Length + packet.Message.Length);
        }
    }

    [Fact]
    public void Packet_with_another_protocol_id_or_destination_node_is_rejected()
    {
        using AesCtr mask = Packet.CreateMask(B), other = Packet.CreateMask(A);
        Assert.False(Packet.TryRead(Convert.FromHexString(Ping), mask, "basev0"u8, out _));
        Assert.False(Packet.TryRead(Convert.FromHexString(Ping), other, "discv5"u8, out _));
    }

    private static Packet Read(string hex)
    {
        using AesCtr mask = Packet.CreateMask(B);
        Assert.True(Packet.TryRead(Convert.FromHexString(hex), mask, "discv5"u8, out Packet packet));
        return packet;
    }

    private static (ulong Seq, RequestId Id) ReadPing(Packet packet, byte[] key)
    {
        using Session session = new(default, key, key);
        Assert.True(MessageReader.TryRead(session.Open(packet), out MessageReader message));
        Assert.Equal(MessageType.Ping, message.Type);
        Assert.True(message.TryReadSeq(out ulong seq));
        return (seq, message.Id);
    }

    private static string Write(PacketFlag flag, ReadOnlySpan<byte> authData, byte[] key, ulong seq)
    {
        byte[] nonce = [.. Enumerable.Repeat((byte)0xff, Packet.NonceSize)];
        using FixedRandom zeros = new(0);
        using Session session = new(new SessionKey(B, default), key, key);
        byte[] head = Packet.MakeHead("discv5"u8, flag, nonce, authData, zeros);
        return Convert.ToHexStringLower(session.Seal(head, nonce, MessageWriter.Ping(new RequestId(1, 4), seq)));
    }
}
