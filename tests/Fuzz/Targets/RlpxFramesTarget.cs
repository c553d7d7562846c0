using OpSync.Codec.Primitives;
using OpSync.Devp2p.Crypto;
using OpSync.Devp2p.Rlpx;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;
using OpSync.TestKit;

namespace OpSync.Fuzz.Targets;

/// <summary>The bytes of an RLPx connection after its handshake.</summary>
internal sealed class RlpxFramesTarget : FuzzTarget
{
    private const int DataSizeMax = 100;

    // Always the same, so that an input can be replayed.
    private static readonly byte[] CipherSecret = [1, .. new byte[31]], s_macSecret = [2, .. new byte[31]];

    public override string Name => "rlpx-frames";

    public override int SizeMax => 1_024;

    public override int Cost => 8;

    public override byte[] Generate(Random random) => Frames(random, () => random.Next(1, DataSizeMax + 1));

    public override void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
        for (int at = 0; at <= input.Length; at += FrameMac.Size) structure.Cut(at);
    }

    /// <summary>Generates frames with valid MACs and boundary sizes, which byte mutations cannot produce.</summary>
    public override byte[]? MutateDeeply(Random random, byte[] input) =>
        Frames(random, () => random.GetItems([0, 1, 16, DataSizeMax, DataSizeMax + 1], 1)[0]);

    public override Verdict Run(byte[] input)
    {
        (List<byte[]> expected, SlowRlpxFrames.End end) = Slow().Read(input, DataSizeMax);
        using FrameCodec codec = new(new AesCtr(CipherSecret), Mac(), new AesCtr(CipherSecret), Mac());
        using Pieces transport = new(input, 1 + (input.Sum(static b => b) % 200));
        FrameReader reader = new(transport, codec, DataSizeMax);
        foreach (byte[] frame in expected)
            FuzzFailure.UnlessSame(frame, Completed.Get(reader.ReadAsync(default)).Span, "data of a frame:");
        FuzzFailure.Unless(Completed.Get(reader.ReadAsync(default)).IsEmpty, "a frame that the slow reader has not");
        reader.Release();
        EndCause cause = end switch
        {
            SlowRlpxFrames.End.Bad => EndCause.BadFrame,
            SlowRlpxFrames.End.TooLarge => EndCause.TooLarge,
            _ => EndCause.HungUp,
        };
        FuzzFailure.UnlessEqual(cause, reader.Fault, "end:");
        return Verdict.Of(end == SlowRlpxFrames.End.NoMoreBytes, (int)end, expected.Count);
    }

    private static SlowRlpxFrames Slow() => new(CipherSecret, s_macSecret);

    private static FrameMac Mac() => new(new Hash32(s_macSecret));

    private static byte[] Frames(Random random, Func<int> size)
    {
        SlowRlpxFrames writer = Slow();
        return [.. Enumerable.Range(0, random.Next(1, 4)).SelectMany(_ => writer.Write(random.NextBytes(size())))];
    }

    /// <summary>Returns its bytes in chunks, always synchronously.</summary>
    private sealed class Pieces(byte[] bytes, int size) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(size, buffer.Length)], cancellationToken);
    }
}
