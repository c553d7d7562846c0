namespace OpSync.Modules.Heads.Tip;

/// <summary>Relation of a block to a <see cref="ForkChoiceView"/>.</summary>
internal enum TipRelation
{
    /// <summary>The block is or may be on a branch that fork choice did not select. The tip path does not use it.</summary>
    Barred,

    /// <summary>The block is above the selected head with a gap between them, and no branch is excluded.</summary>
    Unlinked,

    /// <summary>The block is on the branch of the selected head, and descends from no excluded block.</summary>
    Linked,
}
