using OpSync.Sync.StateSync;

namespace OpSync.Cli.Output;

/// <summary>States of one chain, for <c>opsync state ... --json</c>.</summary>
internal sealed record StatesJson
{
    public required ulong ChainId { get; init; }

    /// <summary>The states that the command was about.</summary>
    public required IReadOnlyList<State> States { get; init; }

    /// <summary>Trie nodes, code and keys that were deleted.</summary>
    public long? Deleted { get; init; }

    public string? Problem { get; init; }

    /// <param name="Complete">False while it is being stored, and after that was broken off.</param>
    /// <param name="Accounts">Accounts, where the command has read them.</param>
    internal sealed record State(
        ulong Number, string Hash, string StateRoot, bool Complete, long? Accounts = null, long? Slots = null)
    {
        public static State Of(StateRoot root, bool isComplete = true) =>
            new(root.Block.Number, root.Block.Hash.ToString(), root.Root.ToString(), isComplete);
    }
}
