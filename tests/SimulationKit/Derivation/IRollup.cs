namespace OpSync.SimulationKit.Derivation;

/// <summary>The L1 chain and the L2 blocks from which a <see cref="DerivingNode"/> derives.</summary>
internal interface IRollup
{
    RollupPlan Plan { get; }

    /// <summary>The canonical L1 blocks, by height.</summary>
    List<L1Block> L1 { get; }

    /// <summary>The height of the L1 head.</summary>
    int Slot { get; }

    int FinalizedL1 { get; }

    /// <summary>The sequencer's head.</summary>
    RollupBlock Tip { get; }

    /// <summary>The finalized head of a healthy node.</summary>
    RollupBlock Finalized { get; }

    /// <summary>The blocks that every execution client rejects.</summary>
    List<RollupBlock> Invalid { get; }

    /// <summary>Returns the Unix time of an L1 height.</summary>
    ulong L1TimeOf(int number);

    /// <summary>Returns the block that results from executing transactions on a parent.</summary>
    RollupBlock Build(RollupBlock parent, Transactions transactions, bool isOutdated = false);

    /// <summary>Returns the highest ancestor whose L1 origin is canonical.</summary>
    RollupBlock TrimToL1(RollupBlock block);
}
