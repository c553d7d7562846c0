using System.Formats.Asn1;
using System.Numerics;
using OpSync.Codec.Secp256k1;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Secp256k1;

/// <summary>Signatures in the DER format that libp2p uses.</summary>
public sealed class DerSignatureTests : IDisposable
{
    private static readonly BigInteger Order =
        new(
            Convert.FromHexString("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141"),
            isUnsigned: true, isBigEndian: true);

    private readonly byte[] _hash = Seeds.Create(45).NextBytes(32);
    private readonly NodeKey _key = NodeKey.Create();

    public void Dispose() => _key.Dispose();

    [Fact]
    public void Signatures_have_a_low_s_and_the_high_s_twin_verifies_too()
    {
        for (int i = 0; i < 40; i++)
        {
            _hash[0] = (byte)i;
            byte[] signature = _key.SignDer(_hash);
            (BigInteger r, BigInteger s) = Read(signature);
            Assert.True(s <= Order / 2);
            Assert.True(Verify(signature));
            Assert.True(Verify(Sequence([.. Number(r), .. Number(Order - s)])));
            _hash[0]++;
            Assert.False(Verify(signature));
        }
    }

    [Fact]
    public void Only_minimal_der_encoding_is_accepted()
    {
        byte[] signature = _key.SignDer(_hash);
        for (int size = 0; size < signature.Length; size++) Assert.False(Verify(signature[..size]));
        (BigInteger r, BigInteger s) = Read(signature);
        byte[] first = Number(r), second = Number(s);

        Assert.True(Verify(Sequence([.. first, .. second])));
        Assert.False(Verify([.. signature, 0]));
        Assert.False(Verify(Sequence([.. first, 2, (byte)(second[1] + 1), 0, .. second[2..]])));   // redundant leading zero
        Assert.False(Verify(Sequence([.. first, .. Number(s - (BigInteger.One << 256))])));        // negative
        Assert.False(Verify(Sequence([.. first, .. Number(0)])));
        Assert.False(Verify(Sequence([.. first, .. second, 0])));                                  // trailing bytes
        Assert.False(Verify(Sequence([.. first, 3, .. second[1..]])));                             // not an integer
        Assert.False(Verify([0x30, 0x81, .. Sequence([.. first, .. second])[1..]]));               // length in the long form
    }

    private bool Verify(byte[] signature) => _key.PublicKey.VerifyDer(_hash, signature);

    private static (BigInteger R, BigInteger S) Read(byte[] signature)
    {
        AsnReader numbers = new AsnReader(signature, AsnEncodingRules.DER).ReadSequence();
        return (numbers.ReadInteger(), numbers.ReadInteger());
    }

    private static byte[] Sequence(byte[] content) => [0x30, (byte)content.Length, .. content];

    private static byte[] Number(BigInteger value) => [2, (byte)value.GetByteCount(), .. value.ToByteArray(isBigEndian: true)];
}
