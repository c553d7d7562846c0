using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The reason why fork choice does not use a source's <see cref="SafeHeadRecord"/>.</summary>
internal enum ProofFault
{
    /// <summary>The record's block, or one between it and the head, is not stored.</summary>
    Unlinked,

    /// <summary>The record's block is not on the head's branch.</summary>
    OtherBranch,

    /// <summary>The record's L1 block is not above the L1 origin of its block.</summary>
    NotDerived,

    /// <summary>Inference confirms a higher block, because the source no longer adds records.</summary>
    Outdated,

    /// <summary>Inference confirms a higher block, as is normal while a proof waits for the Alt-DA windows.</summary>
    AltDaWindow,
}
