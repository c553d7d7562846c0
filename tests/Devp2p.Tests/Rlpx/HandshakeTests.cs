using System.Buffers.Binary;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Rlpx;

public sealed class HandshakeTests : IDisposable
{
    private readonly NodeKey _a = Eip8.Key("staticKeyA"), _b = Eip8.Key("staticKeyB");
    private readonly NodeKey _oneTimeA = Eip8.Key("oneTimeKeyA"), _oneTimeB = Eip8.Key("oneTimeKeyB");

    private HandshakeCore A => new(_a, _oneTimeA, Eip8.Hash("nonceA"));

    private HandshakeCore B => new(_b, _oneTimeB, Eip8.Hash("nonceB"));

    public void Dispose()
    {
        foreach (NodeKey key in new[] { _a, _b, _oneTimeA, _oneTimeB }) key.Dispose();
    }

    [Fact]
    public void Published_handshake_produces_interoperable_frames()
    {
        Assert.True(A.TryFinish(Eip8.Bytes("auth"), Eip8.Bytes("ack"), out FrameCodec? dialler));
        using FrameCodec listener = B.Derive(
            _oneTimeA.PublicKey, Eip8.Hash("nonceA"), Eip8.Bytes("auth"), Eip8.Bytes("ack"), isInitiator: false);
        using (dialler)
        {
            byte[] hello = [0x80, .. Eip8.Bytes("hello")], ping = [0x02, 0xc0];
            foreach ((byte[] data, string sealedName) in new[] { (hello, "helloFrame"), (ping, "pingFrame") })
            {
                byte[] frame = new byte[FrameCodec.HeadSize + FrameCodec.SealedSize(data.Length)];
                data.CopyTo(frame, FrameCodec.HeadSize);
                dialler.Seal(frame, data.Length);
                Assert.Equal(Eip8.Bytes(sealedName), frame);

                Assert.True(listener.TryOpenHead(frame.AsSpan(0, FrameCodec.HeadSize), out int size));
                Assert.Equal(data.Length, size);
                Assert.True(listener.TryOpenData(frame.AsSpan(FrameCodec.HeadSize)));
                Assert.Equal(data, frame[FrameCodec.HeadSize..][..size]);
            }
        }
    }

    [Fact]
    public void RunningKeccak256_reproduces_the_ingress_mac_test_vector_of_EIP_8()
    {
        using FrameMac mac = new(default);
        byte[] start = new byte[Hash32.Size];
        byte[] macSecret = Convert.FromHexString("2ea74ec5dae199227dff1af715362700e989d889d7a493cb0639691efb8e5f98");
        for (int i = 0; i < start.Length; i++) start[i] = (byte)(macSecret[i] ^ Eip8.Bytes("nonceB")[i]);
        OpSync.Codec.Keccak.RunningKeccak256 state = new();
        state.Append(start);
        state.Append(Eip8.Bytes("auth"));
        state.Append("foo"u8);
        Assert.Equal(Eip8.Hash("ingressMacOfFoo"), state.Digest());
    }

    [Theory]
    [InlineData("auth")]
    [InlineData("authLater")]
    public void EIP_8_auth_of_the_current_or_a_later_version_gets_a_valid_ack(string name)
    {
        Assert.True(B.TryRespond(Eip8.Bytes(name), out NodePublicKey? remote, out byte[]? ack, out FrameCodec? codec));
        using (codec) Assert.Equal(_a.PublicKey, remote);
        Assert.True(A.TryFinish(Eip8.Bytes(name), ack, out codec));
        codec.Dispose();
    }

    [Fact]
    public void Ack_of_a_later_version_is_read()
    {
        Assert.True(A.TryFinish(Eip8.Bytes("auth"), Eip8.Bytes("ackLater"), out FrameCodec? codec));
        codec.Dispose();
    }

    [Fact]
    public void After_a_handshake_with_random_nonces_each_side_decrypts_the_frames_of_the_other()
    {
        HandshakeCore dialler = HandshakeCore.Create(_a, _oneTimeA), listener = HandshakeCore.Create(_b, _oneTimeB);
        byte[] auth = dialler.WriteAuth(_b.PublicKey);
        Assert.True(auth.Length > 307);   // otherwise it could be mistaken for the pre-EIP-8 format
        Assert.Equal(auth.Length - HandshakeMessage.HeadSize, BinaryPrimitives.ReadUInt16BigEndian(auth));
        Assert.True(listener.TryRespond(auth, out NodePublicKey? remote, out byte[]? ack, out FrameCodec? theirs));
        Assert.Equal(_a.PublicKey, remote);
        Assert.True(ack.Length > 210);
        Assert.True(dialler.TryFinish(auth, ack, out FrameCodec? ours));
        using (ours)
        using (theirs)
        {
            for (int size = 1; size < 70; size++)
            {
                (FrameCodec from, FrameCodec to) = size % 2 == 0 ? (ours, theirs) : (theirs, ours);
                byte[] data = Seeds.Create(size).NextBytes(size);
                byte[] frame = new byte[FrameCodec.HeadSize + FrameCodec.SealedSize(size)];
                data.CopyTo(frame, FrameCodec.HeadSize);
                from.Seal(frame, size);
                Assert.True(to.TryOpenHead(frame.AsSpan(0, FrameCodec.HeadSize), out int read));
                Assert.True(to.TryOpenData(frame.AsSpan(FrameCodec.HeadSize)));
                Assert.Equal(data, frame[FrameCodec.HeadSize..][..read]);
            }
        }
    }

    [Fact]
    public void Truncated_modified_and_misdirected_messages_are_rejected()
    {
        byte[] auth = Eip8.Bytes("auth"), ack = Eip8.Bytes("ack");
        Assert.False(A.TryRespond(auth, out _, out _, out _));
        Assert.False(B.TryFinish(auth, ack, out _));
        Assert.False(B.TryRespond(Eip8.Bytes("authOld"), out _, out _, out _));
        Assert.False(A.TryFinish(auth, Eip8.Bytes("ackOld"), out _));
        for (int length = HandshakeMessage.HeadSize; length < auth.Length; length++)
            Assert.False(B.TryRespond(auth.AsSpan(0, length), out _, out _, out _));

        // The tag covers every bit, the size in front included.
        Random random = Seeds.Create(8);
        for (int i = 0; i < Rounds.Of(500, 20_000); i++)
        {
            byte[] changed = [.. ack];
            changed[random.Next(changed.Length)] ^= (byte)(1 << random.Next(8));
            Assert.False(A.TryFinish(auth, changed, out _), Seeds.Describe(8));
        }
    }

    [Theory]
    [InlineData(0x13, false)]   // libp2p
    [InlineData(0x01, true)]
    [InlineData(0x08, true)]
    [InlineData(0x00, true)]
    [InlineData(0x09, false)]
    [InlineData((byte)'G', false)]
    public void IsRlpx_distinguishes_RLPx_from_libp2p_and_http_by_the_first_byte(byte first, bool expected) =>
        Assert.Equal(expected, EthNode.IsRlpx(first));
}
