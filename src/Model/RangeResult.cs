namespace OpSync.Model;

/// <summary>How a range ended.</summary>
public enum RangeResult
{
    /// <summary>It has not ended.</summary>
    None = 0,

    /// <summary>Every height is durable and linked to the anchor.</summary>
    Complete,

    /// <summary>Peers agree on a different hash at the anchor's height. No peer is penalized.</summary>
    AnchorMismatch,

    /// <summary>The lowest block's parent does not match the lower link that the caller specified.</summary>
    DoesNotAttach,

    /// <summary>The deadline passed. Blocks that are already durable are kept.</summary>
    DeadlinePassed,

    /// <summary>Canceled by its owner.</summary>
    Cancelled,
}
