using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Recognizes responses that describe an execution client's own database, and are no verdict on a block.</summary>
/// <remarks>
/// op-reth 2.3 returns INVALID if it cannot read the state that a block needs. It gives that cause once, and then caches the
/// block like an invalid one. Newer versions return an error with the same cause.
/// </remarks>
internal sealed class DatabaseFaultDetector
{
    /// <summary>reth's errors for pruned state, in older and in current versions, and for pruned blocks.</summary>
    private static readonly string[] PrunedPhrases = ["is pruned", "insufficient changesets", "history has expired"];

    private (ulong Height, string Text)? _cached;
    private BlockId? _unanswered;   // its call was abandoned, so the only response with the cause may be lost

    /// <summary>Returns the cause and the advice; null if the response is not a fault of the database.</summary>
    /// <param name="at">The block concerned, or null.</param>
    /// <param name="mayLackState">True if the client may have pruned the state of the block's parent.</param>
    public string? Explain(NodeRpcResponse response, BlockId? at, bool mayLackState)
    {
        if (!IsCachedRejection(response))
        {
            if (response.Status == NodeStatusCode.Timeout) _unanswered = at ?? _unanswered;
            else if (response.Status == NodeStatusCode.Invalid && at == _unanswered) _unanswered = null;

            string? text = ExplainCause(response);
            if (response.Status == NodeStatusCode.Invalid) _cached = text is null ? null : (at?.Number ?? 0, text);
            return text;
        }

        if (at?.Number >= _cached?.Height) return _cached!.Value.Text;
        string advice =
            $"The client has rejected block {at?.Number} before, and no longer gives the cause. Restart it to see the cause.";
        if (mayLackState) return $"{advice} If it has pruned the state that this reorg needs, restore it from a snapshot.";
        return at is not null && at == _unanswered ? advice : null;
    }

    /// <summary>Records that the client has accepted a block.</summary>
    public void OnAccepted(BlockId block)
    {
        if (block.Number >= _cached?.Height) _cached = null;
    }

    /// <summary>True if the client has not executed the block, because it remembers rejecting it or an ancestor.</summary>
    public static bool IsCachedRejection(NodeRpcResponse response) =>
        response.Status == NodeStatusCode.Invalid && Mentions(response, "previously rejected");

    private static string? ExplainCause(NodeRpcResponse response)
    {
        if (response.Status is not (NodeStatusCode.Invalid or NodeStatusCode.Failed or NodeStatusCode.Pruned)) return null;
        string cause = response.Text.TrimEnd('.');
        if (PrunedPhrases.Any(phrase => Mentions(response, phrase)))
        {
            return $"The client has pruned data that it needs to follow the chain: {cause}. Restore it from a snapshot.";
        }

        return response.Status == NodeStatusCode.Invalid && Mentions(response, "database error")
            ? $"The client failed to read its database: {cause}. Check its log and its disk, and restart it."
            : null;
    }

    private static bool Mentions(NodeRpcResponse response, string phrase) =>
        response.Text.Contains(phrase, StringComparison.OrdinalIgnoreCase);
}
