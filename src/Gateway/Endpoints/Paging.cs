using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>Lists in pages: descending by a key, the cursor being the last key shown.</summary>
internal static class Paging
{
    public const int LimitDefault = 50;
    public const int LimitMax = 200;

    public static readonly string LimitAllowed = $"a whole number from 1 to {LimitMax}";

    /// <summary>A page of a list, or what is wrong with the limit or the cursor.</summary>
    /// <param name="all">Everything; its order does not matter.</param>
    /// <param name="key">Sorts and names an item; ordinal.</param>
    /// <param name="isKey">Whether a text has the form of a key. The item itself may be gone meanwhile.</param>
    /// <param name="show">What is shown of an item; null leaves it out.</param>
    public static async Task<IResult> PageAsync<T, TShown>(
        IEnumerable<T> all, Func<T, string> key, Func<string, bool> isKey, string? cursor, int? limit, Func<T, Task<TShown?>> show)
        where TShown : class
    {
        int count = limit ?? LimitDefault;
        if (count is < 1 or > LimitMax) return Problem.Bad("bad-limit", $"limit is {LimitAllowed}.");
        if (cursor is not null && !isKey(cursor)) return Problem.Bad("bad-cursor", $"cursor is what a page of this list has as next, not '{CallerText.Short(cursor)}'.");
        List<(string Key, T Item)> rest =
        [
            .. all.Select(i => (key(i), i)).Where(p => cursor is null || string.CompareOrdinal(p.Item1, cursor) < 0)
                .OrderByDescending(p => p.Item1, StringComparer.Ordinal).Take(count + 1),
        ];
        List<TShown> shown = [];
        foreach ((_, T item) in rest.Take(count))
        {
            if (await show(item) is { } one) shown.Add(one);
        }

        return TypedResults.Ok(new PageJson<TShown>([.. shown], rest.Count > count ? rest[count - 1].Key : null));
    }
}
