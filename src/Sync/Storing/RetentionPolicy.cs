using System.Globalization;
using OpSync.Codec.OpStack;

namespace OpSync.Sync.Storing;

/// <summary>A chain's retention policy. Older blocks beyond it are pruned.</summary>
/// <param name="Unit">The unit of <paramref name="Amount"/>.</param>
/// <param name="Amount">Blocks, days or bytes.</param>
public readonly record struct RetentionPolicy(RetentionUnit Unit, long Amount)
{
    /// <summary>Retains nothing.</summary>
    public static readonly RetentionPolicy Nothing;

    /// <summary>Retains one day.</summary>
    public static readonly RetentionPolicy Day = new(RetentionUnit.Days, 1);

    /// <summary>True for <see cref="Nothing"/>.</summary>
    public bool IsNothing => Amount == 0;

    /// <summary>
    /// Number of latest blocks that are never pruned: a reorg may still replace 1,500 of them, and nodes start slightly behind.
    /// </summary>
    public const ulong NewestKept = 5_000;

    private static readonly (string Name, long Bytes)[] Sizes =
    [
        ("MB", 1_000_000), ("GB", 1_000_000_000), ("TB", 1_000_000_000_000),
        ("MiB", 1L << 20), ("GiB", 1L << 30), ("TiB", 1L << 40),
    ];

    /// <summary>
    /// Parses <c>100000</c> (blocks), <c>30d</c> (days), <c>720h</c> (rounded up to days), <c>50GB</c> or <c>50Gi</c>. Returns
    /// false for anything else.
    /// </summary>
    public static bool TryParse(string text, out RetentionPolicy rule)
    {
        rule = default;
        text = text.Trim();
        int digits = text.TakeWhile(char.IsAsciiDigit).Count();
        if (!long.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out long amount)
            || amount == 0)
        {
            return false;
        }

        string unit = text[digits..].Trim();
        if (unit.Length == 0)
        {
            rule = new RetentionPolicy(RetentionUnit.Blocks, amount);
        }
        else if (unit.Equals("d", StringComparison.OrdinalIgnoreCase))
        {
            rule = new RetentionPolicy(RetentionUnit.Days, amount);
        }
        else if (unit.Equals("h", StringComparison.OrdinalIgnoreCase))
        {
            rule = new RetentionPolicy(RetentionUnit.Days, ((amount - 1) / 24) + 1);
        }
        else
        {
            if (unit[^1] is 'i' or 'I') unit += "B";   // Kubernetes quantities
            long size = Sizes.FirstOrDefault(s => s.Name.Equals(unit, StringComparison.OrdinalIgnoreCase)).Bytes;
            if (size == 0 || amount > long.MaxValue / size) return false;
            rule = new RetentionPolicy(RetentionUnit.Bytes, amount * size);
        }

        return true;
    }

    /// <summary>Returns the height below which blocks are pruned; 0 if none are.</summary>
    /// <param name="cut">
    /// For a policy in bytes: the lowest height from which the blocks fit the limit; see <see cref="IBlockStore.FindCutAsync"/>.
    /// </param>
    /// <param name="first">Lowest stored height.</param>
    /// <param name="head">Highest stored height.</param>
    /// <param name="needed">Lowest height that is still needed; null if there is none.</param>
    /// <remarks>
    /// Days are counted back from the latest block, because the system clock may be wrong by months and deletion is irreversible.
    /// </remarks>
    public ulong FindEnd(ChainSpec chain, ulong cut, ulong first, ulong head, ulong? needed)
    {
        ulong end = Unit switch
        {
            RetentionUnit.Blocks => head + 1 - Math.Min((ulong)Amount, head + 1),
            RetentionUnit.Days =>
                FirstSince(chain, first, head, chain.TimeOf(head) - TimeSpan.FromDays(Math.Min(Amount, MaxDays))),
            _ => cut,
        };
        end = Math.Min(end, head - Math.Min(head, NewestKept));
        return needed < end ? needed.Value : end;
    }

    /// <summary>Formats the policy in configuration syntax.</summary>
    public override string ToString() => Unit switch
    {
        RetentionUnit.Blocks => Amount.ToString(CultureInfo.InvariantCulture),
        RetentionUnit.Days => string.Create(CultureInfo.InvariantCulture, $"{Amount}d"),
        _ => SizeText(Amount),
    };

    /// <summary>More than the age of any chain.</summary>
    private const long MaxDays = 36_500;

    private static string SizeText(long bytes)
    {
        (string name, long size) = Sizes.Where(s => bytes % s.Bytes == 0).MaxBy(static s => s.Bytes);
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / size}{name}");
    }

    private static ulong FirstSince(ChainSpec chain, ulong first, ulong head, DateTimeOffset since)
    {
        while (first < head)
        {
            ulong middle = first + ((head - first) / 2);
            if (chain.TimeOf(middle) < since) first = middle + 1;
            else head = middle;
        }

        return first;
    }
}
