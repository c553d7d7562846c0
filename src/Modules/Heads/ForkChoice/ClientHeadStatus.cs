using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The head status of an execution client.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Client">Its implementation; empty if not reported, in which case it cannot make a block invalid.</param>
/// <param name="Machine">Its IP address; empty if unknown.</param>
/// <param name="Executed">Its latest executed block; null while it is unreachable.</param>
/// <param name="Refused">The last block for which it returned INVALID. Earlier ones still count.</param>
/// <param name="Run">Changes when the client is upgraded, restarted or resumed, which retracts its INVALID votes.</param>
/// <param name="IsKept">True if the status is reported only once and never expires.</param>
/// <param name="IsWitness">True if it is not sent the latest blocks or cannot reject them, so its vote is never awaited.</param>
internal sealed record ClientHeadStatus(
    string Node, string Client, string Machine, BlockId? Executed, BlockId? Refused, string Run = "", bool IsKept = false,
    bool IsWitness = false);
