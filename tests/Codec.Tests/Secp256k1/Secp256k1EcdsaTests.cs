using System.Security.Cryptography;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Secp256k1;

public class Secp256k1EcdsaTests
{
    private const string Order = "fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141";

    [Fact]
    public void Public_key_is_recovered_from_a_signature_created_by_dotnet_ECDsa()
    {
        Random random = Seeds.Create(41);
        for (int i = 0; i < 200; i++)
        {
            using ECDsa signer = ECDsa.Create(ECCurve.CreateFromFriendlyName("secp256k1"));
            byte[] expected = PublicKey(signer);
            byte[] hash = random.NextBytes(32);
            byte[] signature = [.. signer.SignHash(hash), 0];
            Assert.Equal(1, KeysOf(hash, signature).Count(key => key.AsSpan().SequenceEqual(expected)));
        }
    }

    [Fact]
    public void Key_recovered_from_a_random_signature_verifies_it_with_dotnet_ECDsa()
    {
        Random random = Seeds.Create(42);
        int recovered = 0;
        for (int i = 0; i < 100; i++)
        {
            byte[] hash = random.NextBytes(32);
            byte[] signature = random.NextBytes(65);
            signature[64] = (byte)random.Next(2);
            if (Recover(hash, signature) is not { } key) continue;

            recovered++;
            using ECDsa verifier = ECDsa.Create(new ECParameters
            {
                Curve = ECCurve.CreateFromFriendlyName("secp256k1"),
                Q = new ECPoint { X = key[1..33], Y = key[33..] },
            });
            Assert.True(verifier.VerifyHash(hash, signature.AsSpan(0, 64)));
        }

        // About half of all values are the x coordinate of a curve point.
        Assert.InRange(recovered, 20, 80);
    }

    [Theory]
    [InlineData(   // the example of EIP-155
        "0xdaf5a779ae972f972197303d7b574746c7ef83eadac0f2791ad23db92e4c8e53",
        "0x28ef61340bd939bc2195fe537567866003e1a15d3c71ff63e1590620aa636276" +
        "67cbe9d8997f761aecb703304b3800ccf555c9f3dc64214b297fb1966a3b6d8300",
        "0x9d8a62f656a8d1615c1294fd71e9cfb3e4855a4f")]
    [InlineData(   // go-ethereum, crypto/signature_test.go
        "0xce0677bb30baa8cf067c88db9811f4333d131bf8bcf12fe7065d211dce971008",
        "0x90f27b8b488db00b00606796d2987f6a5f59ae62ea05effe84fef5b8b0e54998" +
        "4a691139ad57a3f0b906637673aa2f63d1f55cb1a69199d4009eea23ceaddc9301",
        null,
        "0x04e32df42865e97135acfb65f3bae71bdc86f4d49150ad6a440b6f15878109880a" +
        "0a2b2667f7e725ceea70c673093bf67663e0312623c8e091b13cf2c0f11ef652")]
    public void Published_signature_recovers_its_signer(string hash, string signature, string? address, string? publicKey = null)
    {
        Assert.True(Hex.TryDecode(hash, out byte[]? signed));
        Assert.True(Hex.TryDecode(signature, out byte[]? bytes));
        Assert.True(Secp256k1Ecdsa.TryRecoverAddress(signed, bytes, out Address signer));
        if (address is not null) Assert.Equal(address, signer.ToString());
        if (publicKey is not null) Assert.Equal(publicKey, Hex.Encode(Recover(signed, bytes)));

        bytes[64] = 2;
        Assert.False(Secp256k1Ecdsa.TryRecoverAddress(signed, bytes, out signer));
        Assert.Equal(default, signer);
    }

    [Fact]
    public void AddressOf_throws_for_a_64_byte_public_key_without_the_prefix() =>
        Assert.Throws<ArgumentException>(() => Secp256k1Ecdsa.AddressOf(new byte[64]));

    [Fact]
    public void Invalid_signature_is_rejected()
    {
        byte[] hash = Seeds.Create(43).NextBytes(32);
        using ECDsa signer = ECDsa.Create(ECCurve.CreateFromFriendlyName("secp256k1"));
        byte[] valid = [.. signer.SignHash(hash), 0];
        Assert.NotNull(Recover(hash, valid));

        byte[] order = Convert.FromHexString(Order);
        foreach (byte[] part in new[] { new byte[32], order, [.. Enumerable.Repeat((byte)0xff, 32)] })
        {
            Assert.Null(Recover(hash, [.. part, .. valid[32..]]));
            Assert.Null(Recover(hash, [.. valid[..32], .. part, 0]));
        }

        foreach (byte id in new byte[] { 2, 3, 4, 27, 28, 255 }) Assert.Null(Recover(hash, [.. valid[..64], id]));
        Assert.Null(Recover(hash, valid[..64]));
        Assert.Null(Recover(hash, [.. valid, 0]));
        Assert.Null(Recover(hash[..31], valid));
        Assert.Null(Recover(hash, [.. new byte[31], 5, .. valid[32..]]));   // no curve point has x = 5
        Assert.Throws<ArgumentException>(() => Secp256k1Ecdsa.TryRecover(hash, valid, new byte[64]));
    }

    [Fact]
    public void Signature_that_recovers_the_point_at_infinity_is_rejected()
    {
        // With R = G, Q = (s G - z G) / r, which is the point at infinity for s = z.
        byte[] x = Convert.FromHexString("79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798");
        byte[] hash = Seeds.Create(44).NextBytes(32);
        Assert.Null(Recover(hash, [.. x, .. hash, 0]));
        Assert.NotNull(Recover(hash, [.. x, .. hash, 1]));
    }

    private static IEnumerable<byte[]> KeysOf(byte[] hash, byte[] signature)
    {
        for (byte id = 0; id < 2; id++)
        {
            if (Recover(hash, [.. signature[..64], id]) is { } key) yield return key;
        }
    }

    private static byte[]? Recover(byte[] hash, byte[] signature)
    {
        byte[] key = new byte[65];
        if (Secp256k1Ecdsa.TryRecover(hash, signature, key)) return key;
        Assert.Equal(new byte[65], key);
        return null;
    }

    private static byte[] PublicKey(ECDsa signer)
    {
        ECPoint point = signer.ExportParameters(includePrivateParameters: false).Q;
        return [4, .. point.X!, .. point.Y!];
    }
}
