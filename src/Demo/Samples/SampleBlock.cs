using OpSync.Codec.OpStack;

namespace OpSync.Demo.Samples;

/// <summary>A block of a <see cref="SampleChain"/>.</summary>
/// <param name="Facts">The block's decoded summary.</param>
/// <param name="Ssz">The payload, with its envelope if its version has one.</param>
public sealed record SampleBlock(BlockInfo Facts, byte[] Ssz)
{
    /// <summary>The block as a success response of payload_by_number.</summary>
    public byte[] ToWire() => PayloadResponse.Encode(Ssz, Facts.Version);
}
