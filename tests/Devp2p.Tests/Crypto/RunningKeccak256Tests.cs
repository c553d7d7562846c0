using OpSync.Codec.Keccak;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Crypto;

public class RunningKeccak256Tests
{
    [Fact]
    public void Digest_after_every_chunk_matches_the_message_so_far()
    {
        Random random = Seeds.Create(1);
        byte[] message = random.NextBytes(20_000);
        RunningKeccak256 running = new();
        for (int at = 0; at < message.Length;)
        {
            int length = Math.Min(random.Next(300), message.Length - at);
            running.Append(message.AsSpan(at, length));
            at += length;
            Assert.Equal(Keccak256.Hash(message.AsSpan(0, at)), running.Digest());
        }
    }
}
