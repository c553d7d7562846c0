using System.Buffers.Binary;
using System.Numerics;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Rlpx;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>
/// The plaintext of an RLPx handshake message, encrypted after mutation because anyone can encrypt to our key. Each input is
/// passed to a listener as auth and to a dialer as ack.
/// </summary>
internal sealed class RlpxHandshakeTarget : FuzzTarget
{
    private static readonly BigInteger Prime = BigInteger.Pow(2, 256) - BigInteger.Pow(2, 32) - 977;

    // Always the same, so that an input can be replayed.
    private static readonly NodeKey Ours = Key(1), s_oneTime = Key(2), s_theirs = Key(3);

    public override string Name => "rlpx-handshake";

    public override int SizeMax => 512;

    public override int Cost => 4;

    public override byte[] Generate(Random random)
    {
        // A key can be recovered whatever was signed. Its private key is unknown, so the following frames cannot be read.
        byte[] signature = new byte[NodeKey.RecoverableSize];
        s_theirs.Sign(random.NextBytes(32), signature);
        object[] ack = [s_theirs.PublicKey.Point.ToArray(), random.NextBytes(32), SlowRlp.Number(random.Next(6))];
        return [.. SlowRlp.Encode(random.Next(2) == 0 ? ack : [signature, .. ack]), .. random.NextBytes(random.Next(4))];
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override byte[]? MutateDeeply(Random random, byte[] input) => RlpTarget.ChangeItem(random, input);

    public override Verdict Run(byte[] input)
    {
        byte[] message = new byte[HandshakeMessage.HeadSize + Ecies.Overhead + input.Length];
        Span<byte> body = message.AsSpan(HandshakeMessage.HeadSize);
        BinaryPrimitives.WriteUInt16BigEndian(message, (ushort)body.Length);
        input.CopyTo(body[Ecies.ContentAt..]);
        Ecies.Encrypt(body, Ours.PublicKey, message.AsSpan(0, HandshakeMessage.HeadSize));

        HandshakeCore core = new(Ours, s_oneTime, default);
        bool isAuth = core.TryRespond(message, out NodePublicKey? remote, out _, out FrameCodec? listener);
        bool isAck = core.TryFinish([], message, out FrameCodec? dialler);
        listener?.Dispose();
        dialler?.Dispose();

        // Additional items and padding are ignored (EIP-8).
        List<byte[]> items = SlowRlp.FirstItems(input);
        byte[]?[] fields = [.. items.Take(3).Select(static item => SlowRlp.Decode(item) as byte[])];
        FuzzFailure.UnlessEqual(fields is [{ } oneTime, { Length: 32 }, ..] && IsPoint(oneTime), isAck, "as ack:");
        bool mayBeAuth = fields is [{ Length: 65 }, { } key, { Length: 32 }] && IsPoint(key);
        FuzzFailure.Unless(mayBeAuth || !isAuth, "taken as auth");
        if (isAuth) FuzzFailure.UnlessSame(fields[1], remote!.Point, "key of the dialler:");
        return Verdict.Of(isAuth || isAck, (isAuth ? 1 : 0) + (isAck ? 2 : 0) + (mayBeAuth ? 4 : 0), items.Count);
    }

    private static bool IsPoint(byte[] point)
    {
        if (point.Length != 64) return false;
        BigInteger x = SlowSecp256k1.Number(point.AsSpan(..32)), y = SlowSecp256k1.Number(point.AsSpan(32..));
        return x < Prime && y < Prime && ((y * y) - (x * x * x) - 7) % Prime == 0;
    }

    private static NodeKey Key(byte first) => NodeKey.TryCreate([first, .. new byte[NodeKey.SecretSize - 1]], out NodeKey? key)
        ? key : throw new InvalidOperationException();
}
