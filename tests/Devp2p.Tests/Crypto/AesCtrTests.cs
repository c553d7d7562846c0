using OpSync.Devp2p.Crypto;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Crypto;

public class AesCtrTests
{
    // NIST SP 800-38A, sections F.5.1 and F.5.5.
    private const string Counter = "f0f1f2f3f4f5f6f7f8f9fafbfcfdfeff";
    private const string Plain = "6bc1bee22e409f96e93d7e117393172aae2d8a571e03ac9c9eb76fac45af8e51"
        + "30c81c46a35ce411e5fbc1191a0a52eff69f2445df4f9b17ad2b417be66c3710";

    [Theory]
    [InlineData("2b7e151628aed2a6abf7158809cf4f3c",
        "874d6191b620e3261bef6864990db6ce9806f66b7970fdff8617187bb9fffdff"
        + "5ae4df3edbd5d35e5b4f09020db03eab1e031dda2fbe03d1792170a0f3009cee")]
    [InlineData("603deb1015ca71be2b73aef0857d77811f352c073b6108d72d9810a30914dff4",
        "601ec313775789a5b7a7f504bbf3d228f443e3ca4d62b59aca84e990cacaf5c5"
        + "2b0930daa23de94ce87017ba2d84988ddfc9c58db67aada613c2dd08457941a6")]
    public void Nist_vector_is_reproduced_for_any_chunk_size(string key, string cipher)
    {
        using AesCtr aes = new(Convert.FromHexString(key), Convert.FromHexString(Counter));
        for (int piece = 1; piece <= 64; piece++)
        {
            byte[] data = Convert.FromHexString(Plain);
            aes.Restart(Convert.FromHexString(Counter));
            for (int at = 0; at < data.Length; at += piece) aes.Apply(data.AsSpan(at, Math.Min(piece, data.Length - at)));
            Assert.Equal(cipher, Convert.ToHexStringLower(data));
        }
    }

    [Theory]
    [InlineData(16)]
    [InlineData(24)]
    [InlineData(32)]
    public void Hardware_and_platform_implementations_produce_the_same_stream(int keySize)
    {
        Random random = Seeds.Create(keySize);
        for (int length = 0; length <= 400; length++)
        {
            byte[] key = random.NextBytes(keySize), counter = random.NextBytes(16);
            byte[] data = random.NextBytes(length), copy = [.. data];
            using AesCtr fast = new(key, counter), plain = new(key, counter, disableIntrinsics: true);
            fast.Apply(data);
            plain.Apply(copy);
            Assert.Equal(copy, data);
        }
    }

    [Fact]
    public void Counter_wraps_around_in_a_long_stream()
    {
        byte[] key = Seeds.Create(1).NextBytes(32), data = Seeds.Create(2).NextBytes(10_000), copy = [.. data];
        byte[] last = Enumerable.Repeat((byte)0xff, 16).ToArray();
        using AesCtr whole = new(key, last), pieces = new(key, last), fromZero = new(key);

        whole.Apply(copy);
        pieces.Apply(data.AsSpan(0, 16));
        fromZero.Apply(data.AsSpan(16));

        Assert.Equal(copy, data);
    }
}
