using System.Text.RegularExpressions;

namespace OpSync.Cli.Output;

/// <summary>Tracks the reasons that a waiting command has printed. Reasons that differ only in their numbers are one.</summary>
internal sealed partial class WaitReasons
{
    /// <summary>A command can run for months, so the oldest reason is evicted beyond this count.</summary>
    private const int CountMax = 64;

    private readonly Queue<string> _seen = [];

    /// <summary>Returns true if the reason is new.</summary>
    public bool Add(string reason)
    {
        string key = Quantity().Replace(reason, "");
        if (_seen.Contains(key)) return false;
        if (_seen.Count == CountMax) _seen.Dequeue();
        _seen.Enqueue(key);
        return true;
    }

    public void Clear() => _seen.Clear();

    /// <summary>Matches hashes and numbers, with the parts that change with a number: "1 min 3 s", "1.5 GB", "2 peers".</summary>
    [GeneratedRegex(@"0x[0-9a-fA-F]+|[0-9]+(?:[,.][0-9]+)*(?: (?:ms|s|min|h|days?|[kMGT]?B)\b)? ?|(?<=[0-9] [a-z]+)s\b")]
    private static partial Regex Quantity();
}
