using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>Cursor pagination in descending key order. The cursor is the last key returned.</summary>
internal static class Paging
{
    public const int LimitDefault = 50;
    public const int LimitMax = 200;

    public static readonly string LimitAllowed = $"a whole number from 1 to {LimitMax}";

    /// <summary>Returns one page, or an error for an invalid limit or cursor.</summary>
    /// <param name="all">All items, in any order.</param>
    /// <param name="key">Returns an item's key, which is compared ordinally.</param>
    /// <param name="isKey">Validates a cursor's format. The item itself may no longer exist.</param>
    /// <param name="show">Maps an item to its representation; null omits it.</param>
    /// <param name="isComplete">False if <paramref name="all"/> has only the items near the cursor.</param>
    public static async Task<IResult> PageAsync<T, TShown>(
        IEnumerable<T> all, Func<T, string> key, Func<string, bool> isKey,
        string? cursor, int? limit, Func<T, Task<TShown?>> show, bool isComplete = true)
        where TShown : class
    {
        int count = limit ?? LimitDefault;
        if (count is < 1 or > LimitMax) return Problem.Bad("bad-limit", $"limit must be {LimitAllowed}.");
        if (cursor is not null && !isKey(cursor))
        {
            return Problem.Bad(
                "bad-cursor", $"cursor must be the 'next' value of the previous page, not '{CallerText.Short(cursor)}'.");
        }

        T[] items = [.. all];
        List<(string Key, T Item)> rest =
        [
            .. items.Select(i => (key(i), i)).Where(p => cursor is null || string.CompareOrdinal(p.Item1, cursor) < 0)
                .OrderByDescending(p => p.Item1, StringComparer.Ordinal).Take(count + 1),
        ];
        List<TShown> shown = [];
        foreach ((_, T item) in rest.Take(count))
        {
            if (await show(item) is { } one) shown.Add(one);
        }

        string? next = rest.Count > count ? rest[count - 1].Key : null;
        return TypedResults.Ok(new PageJson<TShown>([.. shown], next) { Total = isComplete ? items.Length : null });
    }
}
