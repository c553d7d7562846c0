using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;

namespace OpSync.ProcessKit.Deployments;

/// <summary>A chain of small blocks in wire format.</summary>
internal sealed class SampleBlocks
{
    private readonly byte[][] _wires;

    public SampleBlocks(int count)
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
        Spec = chain.Spec;
        _wires = new byte[count][];
        foreach (SampleBlock block in chain.Blocks((ulong)count))
        {
            _wires[block.Facts.Number - 1] = block.ToWire();
            Tip = block.Facts.Id;
        }
    }

    public ChainSpec Spec { get; }

    /// <summary>The last block, used as the anchor of ranges.</summary>
    public BlockId Tip { get; }

    /// <summary>Number of blocks, starting at height 1.</summary>
    public int Count => _wires.Length;

    /// <summary>Returns the response for a height, or null if there is no such block.</summary>
    public byte[]? Find(ulong number) => number >= 1 && number <= (ulong)_wires.Length ? _wires[number - 1] : null;
}
