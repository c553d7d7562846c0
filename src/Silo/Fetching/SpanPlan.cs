namespace OpSync.Silo.Fetching;

/// <summary>Decides which of the heights that a peer is asked for can travel as one request.</summary>
internal static class SpanPlan
{
    /// <summary>Cuts the heights into requests: runs of consecutive ones, and single ones. The cursor's height always goes first
    /// and by itself, because nothing may delay it.</summary>
    /// <remarks><code>heights 9 (the cursor's), 8, 7, 5 ──► [9] [7 8] [5]</code></remarks>
    /// <param name="items">What to ask for, each height once.</param>
    /// <param name="options">Limits of a run.</param>
    /// <returns>The cursor's height, then the other requests from the highest down. Within a request, heights ascend.</returns>
    public static IEnumerable<ArraySegment<BlockRequest>> Cut(IReadOnlyList<BlockRequest> items, PeerLinkOptions options)
    {
        BlockRequest[] ascending = [.. items.OrderByDescending(static i => i.Urgent).ThenByDescending(static i => i.Number)];
        Array.Reverse(ascending);
        for (int end = ascending.Length; end > 0;)
        {
            int first = end - 1;
            long bytes = ascending[first].SizeExpected;
            while (first > 0 && end - first < options.SpanBlocksMax && Continues(ascending[first - 1], ascending[first])
                && (bytes += ascending[first - 1].SizeExpected) <= options.SpanBytesMax)
            {
                first--;
            }

            yield return new ArraySegment<BlockRequest>(ascending, first, end - first);
            end = first;
        }
    }

    private static bool Continues(in BlockRequest below, in BlockRequest above) => !below.Urgent && !above.Urgent && below.Number + 1 == above.Number;
}
