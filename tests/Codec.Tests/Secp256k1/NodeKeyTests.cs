using OpSync.Codec.Secp256k1;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Secp256k1;

public class NodeKeyTests
{
    [Fact]
    public void Eip_778_key_has_the_expected_node_id_in_every_encoding()
    {
        using NodeKey key = Key("b71c71a67e1177ad4e901695e1b4b9ee17ae16c6668d313eac2f96dbcda3f291");
        byte[] compressed = new byte[33];
        key.PublicKey.WriteCompressed(compressed);

        Assert.Equal("0xa448f24c6d18e575453db13171562b71999873db5b286df957af199ec94617f7", key.PublicKey.Id.ToString());
        Assert.Equal("03ca634cae0d49acb401d8a4c6b6fe8c55b70d115bf400769cc1400f3258cd3138", Convert.ToHexStringLower(compressed));
        foreach (byte[] form in new[] { compressed, key.PublicKey.Point.ToArray(), key.PublicKey.Uncompressed.ToArray() })
        {
            Assert.True(NodePublicKey.TryRead(form, out NodePublicKey? read));
            Assert.Equal(key.PublicKey, read);
            for (int length = 0; length < form.Length; length++)
                Assert.False(NodePublicKey.TryRead(form.AsSpan(0, length), out _));
        }
    }

    [Fact]
    public void Ecdh_on_the_discv5_vectors_returns_the_full_point_and_its_x()
    {
        using NodeKey key = Key("fb757dc581730490a1d7a00deea65e9b1936924caaea8f44d476014856b68736");
        NodePublicKey other = PublicKey("039961e4c2356d61bedb83052c115d311acb3a96f5777296dcf297351130266231");
        byte[] point = new byte[33], x = new byte[32];

        key.AgreeOnPoint(other, point);
        key.AgreeOnX(other, x);

        Assert.Equal("033b11a2a1f214567e1537ce5e509ffd9b21373247f2a3ff6841f4976f53165e7e", Convert.ToHexStringLower(point));
        Assert.Equal(point[1..], x);
    }

    /// <summary>A delegate for the native callback could be collected during the call: see <see cref="Libsecp256k1"/>.</summary>
    [Fact]
    public void Ecdh_allocates_nothing_that_the_garbage_collector_could_free()
    {
        using NodeKey key = NodeKey.Create();
        byte[] point = new byte[33];
        key.AgreeOnPoint(key.PublicKey, point);   // loads the library

        long before = GC.GetAllocatedBytesForCurrentThread();
        key.AgreeOnPoint(key.PublicKey, point);

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    [Fact]
    public void Signature_is_verified_and_its_key_recovered()
    {
        using NodeKey key = NodeKey.Create();
        byte[] hash = Seeds.Create(1).NextBytes(32);
        byte[] signature = new byte[65];

        key.Sign(hash, signature);

        Assert.True(key.PublicKey.Verify(hash, signature.AsSpan(0, 64)));
        Assert.True(NodePublicKey.TryRecover(hash, signature, out NodePublicKey? signer));
        Assert.Equal(key.PublicKey, signer);
        signature[40] ^= 1;
        Assert.False(key.PublicKey.Verify(hash, signature.AsSpan(0, 64)));
        Assert.False(key.PublicKey.Verify(hash, signature));
    }

    [Theory]
    [InlineData("0000000000000000000000000000000000000000000000000000000000000000")]
    [InlineData("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141")]
    [InlineData("01")]
    public void Invalid_secret_key_is_rejected(string secret) =>
        Assert.False(NodeKey.TryCreate(Convert.FromHexString(secret), out _));

    [Fact]
    public void Signing_with_a_disposed_key_throws()
    {
        NodeKey key = NodeKey.Create();
        key.Dispose();

        Assert.Throws<ObjectDisposedException>(() => key.Sign(new byte[32], new byte[64]));
        Assert.Throws<ObjectDisposedException>(() => key.AgreeOnX(key.PublicKey, new byte[32]));
    }

    // The base point times 1, 2 and the order - 1 (SEC 2 section 2.4.1): both parities of y.
    [Theory]
    [InlineData(
        "0000000000000000000000000000000000000000000000000000000000000001",
        "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798")]
    [InlineData(
        "0000000000000000000000000000000000000000000000000000000000000002",
        "02c6047f9441ed7d6d3045406e95c07cd85c778e4b8cef3ca7abac09b95c709ee5")]
    [InlineData(
        "fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364140",
        "0379be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798")]
    public void Public_key_of_a_known_secret_is_the_known_point(string secret, string point)
    {
        using NodeKey key = Key(secret);
        Assert.Equal(PublicKey(point), key.PublicKey);
    }

    [Theory]
    [InlineData("020000000000000000000000000000000000000000000000000000000000000005")]   // no curve point has this x
    [InlineData("02fffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f")]   // x = p
    // X = p + 1, which would be valid modulo p.
    [InlineData("02fffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc30")]
    [InlineData("0479be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798")]
    [InlineData("")]
    public void Public_key_that_is_not_a_curve_point_is_rejected(string form) =>
        Assert.False(NodePublicKey.TryRead(Convert.FromHexString(form), out _));

    private static NodeKey Key(string secret)
    {
        Assert.True(NodeKey.TryCreate(Convert.FromHexString(secret), out NodeKey? key));
        return key;
    }

    private static NodePublicKey PublicKey(string form)
    {
        Assert.True(NodePublicKey.TryRead(Convert.FromHexString(form), out NodePublicKey? key));
        return key;
    }
}
