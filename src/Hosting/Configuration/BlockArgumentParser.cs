using OpSync.Gateway.Heights;

namespace OpSync.Hosting.Configuration;

/// <summary>Prepares the block IDs of a command line, as users copy them from web pages, explorers and tables.</summary>
internal static class BlockArgumentParser
{
    /// <summary>Rejoins anchors that the shell split into two arguments, as in <c>--anchor 5: 0x35...</c></summary>
    public static string[] JoinAnchors(IReadOnlyList<string> arguments)
    {
        List<string> joined = [];
        for (int i = 0; i < arguments.Count; i++)
        {
            joined.Add(arguments[i]);
            if (arguments[i] is not ("--anchor" or "--block") || i + 2 >= arguments.Count) continue;
            if (HeightParser.ParseBlock(arguments[i + 1]) is not null) continue;
            string both = $"{arguments[i + 1]} {arguments[i + 2]}";
            if (HeightParser.ParseBlock(both) is null) continue;
            joined.Add(both);
            i += 2;
        }

        return [.. joined];
    }
}
