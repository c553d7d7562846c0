using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>The stored evidence that a node is on a non-canonical branch.</summary>
/// <param name="WrongBlock">A non-canonical block that the node has.</param>
/// <param name="StoppedAt">The node's head when the signed blocks of that branch ended.</param>
internal sealed record BranchExclusion(BlockId WrongBlock, BlockId? StoppedAt);
