using OpSync.Sync.Storing;

namespace OpSync.Cli.Output;

/// <summary>States of one chain, for <c>opsync state ... --json</c>.</summary>
internal sealed record StatesJson
{
    public required ulong ChainId { get; init; }

    /// <summary>The states that the command acted on.</summary>
    public required IReadOnlyList<State> States { get; init; }

    /// <summary>Trie nodes, code and keys that were deleted.</summary>
    public long? Deleted { get; init; }

    public string? Problem { get; init; }

    /// <param name="Complete">False while the state is being stored, or if that was interrupted.</param>
    /// <param name="Accounts">Number of accounts, if the command read them.</param>
    internal sealed record State(
        ulong Number, string Hash, string StateRoot, bool Complete, long? Accounts = null, long? Slots = null)
    {
        public static State Of(StateRoot root, bool isComplete = true) =>
            new(root.Block.Number, root.Block.Hash.ToString(), root.Root.ToString(), isComplete);
    }
}
