using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Client;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Hosting;

namespace OpSync.Cli.Streaming;

/// <summary>The options of <c>opsync stream</c> that select the blocks and their content.</summary>
internal sealed class StreamArguments
{
    private const string Heads = "heads";

    private readonly Option<string> _from = Flag.Of<string>(
        "--from", "BLOCK", "First block: a height, latest, safe, finalized, a date in UTC, or an RFC 3339 time");

    private readonly Option<string?> _to = Flag.Of<string?>(
        "--to", "BLOCK", "Last block, as in --from; a time means the last block before it (default: follow the chain)");

    private readonly Option<string?> _parent =
        Flag.Of<string?>("--parent", "HASH", "Hash of your block below --from, to detect a reorg since an earlier run");

    private readonly Option<string?> _head = new("--head")
    {
        Description = "Print no block above this head (default: unsafe; with a trusted source, finalized if --to is a past time)",
    };

    private readonly Option<string> _format =
        new("--format") { Description = "Format of each block", DefaultValueFactory = _ => "json" };

    private readonly Option<string[]> _include = Flag.Of<string[]>(
        "--include", "LIST", "Add transactions, receipts or logs to each block; heads reports the safe and finalized blocks");

    private readonly Option<string[]> _addresses =
        Flag.Of<string[]>("--address", "LIST", "With --include logs: only the logs of these contracts");

    private readonly Option<string[]>[] _topics =
    [
        .. Enumerable.Range(0, 4).Select(static i =>
            Flag.Of<string[]>($"--topic{i}", "LIST", $"With --include logs: only the logs whose topic {i} is one of these")),
    ];

    /// <summary>Adds the options to a command.</summary>
    public StreamArguments(Command command)
    {
        _from.Required = true;
        _head.AcceptOnlyFromAmong("latest", "unsafe", "safe", "finalized");
        _format.AcceptOnlyFromAmong("json", "header");
        Option[] options = [_from, _to, _parent, _head, _format, _include, _addresses, .. _topics];
        foreach (Option option in options) command.Add(option);
    }

    /// <exception cref="UsageException">A value is invalid, or contradicts another one.</exception>
    public (StreamOptions Options, bool IncludesHeads) Read(ParseResult parsed)
    {
        string[] includes = ReadList(parsed, _include);
        BlockParts parts = includes.Except([Heads]).Aggregate(BlockParts.None, static (all, i) => all | ParsePart(i));
        if (!parts.HasFlag(BlockParts.Logs) && _topics.Prepend(_addresses).FirstOrDefault(IsGiven) is { } filter)
            throw new UsageException($"{filter.Name} filters logs. Add --include logs.");

        StreamOptions options = new()
        {
            From = ParseBound(_from.Name, parsed.GetRequiredValue(_from)),
            To = parsed.GetValue(_to) is { } last ? ParseBound(_to.Name, last) : null,
            Parent = CheckParent(parsed.GetValue(_parent), parsed.GetRequiredValue(_from)),
            Head = HeightParser.ParseTag(parsed.GetValue(_head)) is { } head ? ToHead(head) : null,
            HeadersOnly = parsed.GetValue(_format) == "header",
            Include = parts,
            Addresses = Array.ConvertAll(ReadList(parsed, _addresses), ParseAddress),
            Topic0 = ReadTopics(parsed, _topics[0]),
            Topic1 = ReadTopics(parsed, _topics[1]),
            Topic2 = ReadTopics(parsed, _topics[2]),
            Topic3 = ReadTopics(parsed, _topics[3]),
        };
        return (options, includes.Contains(Heads));

        bool IsGiven(Option<string[]> option) => ReadList(parsed, option).Length > 0;
    }

    /// <summary>Keeps empty items, so that an unset shell variable is an error, and does not select all logs.</summary>
    private static string[] ReadList(ParseResult parsed, Option<string[]> option) =>
        [.. (parsed.GetValue(option) ?? []).SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries))];

    private static string[] ReadTopics(ParseResult parsed, Option<string[]> option) =>
        Array.ConvertAll(ReadList(parsed, option), text => ParseHash(option.Name, text));

    private static BlockParts ParsePart(string text) => text switch
    {
        "transactions" => BlockParts.Transactions,
        "receipts" => BlockParts.Receipts,
        "logs" => BlockParts.Logs,
        _ => throw new UsageException($"Invalid --include '{text}'. Expected transactions, receipts, logs or heads."),
    };

    private static StreamBound ParseBound(string flag, string text) => HeightParser.ParseBound(text) switch
    {
        NumberBound bound => bound.Number,
        TagBound bound => ToHead(bound.Tag),
        TimeBound bound => bound.Time,
        null => throw new UsageException($"Invalid {flag} '{text}'. Expected {HeightParser.BoundFormats}."),
    };

    private static ChainHead ToHead(HeadTag tag) => tag switch
    {
        HeadTag.Unsafe => ChainHead.Unsafe,
        HeadTag.Safe => ChainHead.Safe,
        HeadTag.Finalized => ChainHead.Finalized,
    };

    private static string ParseAddress(string text) => HexText.NormalizeAddress(text)
        ?? throw new UsageException($"Invalid --address '{text}'. Expected 0x and 40 hex digits.");

    private static string ParseHash(string flag, string text) => Hash32.TryParse(text, out Hash32 hash)
        ? hash.ToString()
        : throw new UsageException($"Invalid {flag} '{text}'. Expected 0x and 64 hex digits.");

    private static string? CheckParent(string? parent, string from)
    {
        if (parent is null) return null;
        string hash = ParseHash("--parent", parent);
        return HeightParser.ParseNumber(from) > 0
            ? hash
            : throw new UsageException($"--parent cannot be combined with --from {from}. Specify a height above 0.");
    }
}
