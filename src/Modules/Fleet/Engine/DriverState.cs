using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>
/// What an <see cref="EngineDriver"/> knows about its client's position. A transition replaces the state and all of its data.
/// </summary>
/// <remarks>
/// <code>
///      a call fails, a poll shows another head, or the chain reorgs
///    ┌──────────────────────────────────────────────────────────────────────┐
///    ▼                     fork                                             │
/// Unknown ──► Locating ──────────► Reorging                                 │
///    │ │         │                   │  ▲                                   │
///    │ │         │ no fork     VALID │  │ the client kept its old head      │
///    │ │         ▼                   ▼  │                                   │
///    │ └──────────────────────────► Following ──────────────────────────────┘
///    │     its head is in memory       ▲
///    └──► ElSync ──────────────────────┘
///  new, far behind, or SYNCING       VALID
/// </code>
/// Every state can also lead to ElSync, which survives failed calls.
/// </remarks>
internal closed record DriverState
{
    /// <summary>The legal transitions, with the events that cause them.</summary>
    public bool MayBecome(DriverState next) => (this, next) switch
    {
        // A call failed, a poll returned another head than the one sent, or the stored chain reorged.
        (_, Unknown) => true,

        // The client is new or far behind, or it lacks the parent of a block.
        (Unknown or Locating or Delivering, ElSync) => true,

        // The search starts at the client's head, or at its highest block that L1 supports.
        (Unknown or Locating, Locating) => true,

        // The client's head is a signed block in memory, so no search is needed.
        (Unknown, Following) => true,

        // The search found the common ancestor: below the client's head, or the head itself.
        (Locating, Reorging or Following) => true,

        // The client accepted its target, or a test block.
        (ElSync, Following) => true,

        // The client accepted a forkchoice update to the stored branch.
        (Reorging, Following) => true,

        // A poll shows that it ignored that update, whose head was an ancestor of its own.
        (Following, Reorging) => true,

        _ => false,
    };

    /// <summary>The position is unknown. The driver polls the client, and may check its heads against L1.</summary>
    public sealed record Unknown : DriverState;

    /// <summary>The driver compares the client's blocks with the stored chain, to find their common ancestor.</summary>
    public sealed record Locating(CommonAncestorSearch Search) : DriverState;

    /// <summary>The client is sent only the tip, and downloads the blocks from its own peers.</summary>
    public sealed record ElSync(ElSyncTracker Tracker) : DriverState;

    /// <summary>The driver sends blocks in order, each batch followed by a forkchoice update.</summary>
    public closed record Delivering(PayloadDeliveryCursor Blocks) : DriverState
    {
        /// <summary>Returns the number of payloads that may be sent before a forkchoice update.</summary>
        public int BatchRoom(ClientHeads heads) =>
            Blocks.NeedsForkchoice ? 0 : Math.Max(CountUntilLostTag(heads), BatchMax - Blocks.SinceForkchoice);

        protected abstract int BatchMax { get; }

        /// <summary>A batch that restores the blocks of the client's tags saves the update from lowering them.</summary>
        private int CountUntilLostTag(ClientHeads heads) =>
            this is Following && heads.RestorableTag is { } tag && tag > Blocks.Delivered.Number
                ? (int)(tag - Blocks.Delivered.Number)
                : 0;
    }

    /// <summary>The client's head is on another branch. It gets stored blocks from the common ancestor upward.</summary>
    public sealed record Reorging(PayloadDeliveryCursor Blocks) : Delivering(Blocks)
    {
        /// <summary>A client executes side-branch blocks many times slower, so it switches after the first one.</summary>
        protected override int BatchMax => 1;
    }

    /// <summary>The client is on the canonical branch. It gets the next blocks from memory or from the store.</summary>
    public sealed record Following(PayloadDeliveryCursor Blocks) : Delivering(Blocks)
    {
        protected override int BatchMax =>
            Blocks.ExecutionTime < EngineDriverOptions.ForkchoiceDelayMax ? EngineDriverOptions.ForkchoiceInterval : 0;
    }
}
