using System.Security.Cryptography;
using OpSync.TestKit;

namespace OpSync.PeerKit.Discovery;

/// <summary>Random bytes that are the same in every run.</summary>
internal sealed class SeededRandom(int number) : RandomNumberGenerator
{
    private readonly Random _random = Seeds.Create(number);

    public override void GetBytes(byte[] data) => _random.NextBytes(data);

    public override void GetBytes(Span<byte> data) => _random.NextBytes(data);
}

/// <summary>Bytes that are all the same.</summary>
internal sealed class FixedRandom(byte value) : RandomNumberGenerator
{
    public override void GetBytes(byte[] data) => data.AsSpan().Fill(value);

    public override void GetBytes(Span<byte> data) => data.Fill(value);
}
