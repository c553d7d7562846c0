namespace OpSync.Grains.Tests.Profiles;

/// <summary>The kinds of trusted source that operators use.</summary>
public enum ProfileSource
{
    OpNode,

    /// <summary>An op-node that copies its safe and finalized heads from another node; with interop, an op-supernode.</summary>
    LightOpNode,

    /// <summary>An op-supernode. If OpSync has gossip, it runs without P2P and has only batched blocks.</summary>
    Supernode,

    /// <summary>A hosted execution RPC.</summary>
    Execution,

    /// <summary>A hosted execution RPC, and an L1 endpoint in the chain's settings.</summary>
    ExecutionWithL1,
}
