namespace OpSync.Silo.Fetching;

/// <summary>Groups the heights requested from a peer into span requests.</summary>
internal static class SpanPlan
{
    /// <summary>
    /// Splits the heights into runs of consecutive heights and single heights. The cursor's height is always sent first and
    /// alone, because nothing may delay it.
    /// </summary>
    /// <remarks><code>heights 9 (the cursor's), 8, 7, 5 ──► [9] [7 8] [5]</code></remarks>
    /// <param name="items">The heights to request, without duplicates.</param>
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

    private static bool Continues(in BlockRequest below, in BlockRequest above) =>
        !below.Urgent && !above.Urgent && below.Number + 1 == above.Number;
}
