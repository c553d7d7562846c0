using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Targets;

namespace OpSync.Fuzz;

/// <summary>
/// In its own class so that it runs in parallel with the others, because the reference signature arithmetic is slow.
/// </summary>
public class GossipTests
{
    [Fact]
    public void Gossiped_block_mutated_agrees_with_the_reference_decoder() => Fuzzer.Run(new GossipedBlockTarget());
}
