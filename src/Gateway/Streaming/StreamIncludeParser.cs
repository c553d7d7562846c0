using Microsoft.AspNetCore.Http;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Parses a stream's parameters <c>include</c>, <c>address</c> and <c>topic0</c> to <c>topic3</c>.</summary>
/// <remarks>
/// Each is a comma-separated list, and may be repeated. An empty value is invalid, because ignoring it would hide an unset
/// variable in the caller's script.
/// </remarks>
internal static class StreamIncludeParser
{
    /// <summary>Maximum number of addresses and topics in total. With these, a request line stays below 4 KiB.</summary>
    public const int FilterValuesMax = 50;

    private const string Transactions = "transactions";
    private const string Receipts = "receipts";
    private const string Logs = "logs";
    private const string Heads = "heads";

    /// <summary>Valid values of <c>include</c>.</summary>
    public static IReadOnlyList<string> Names { get; } = [Transactions, Receipts, Logs, Heads];

    /// <param name="topics">The occurrences of the parameter for each position.</param>
    /// <returns>The result, or else the problem.</returns>
    public static (StreamIncludes? Includes, IResult? Fault) Parse(
        BlockFormat format, string[]? include, string[]? address, string[]?[] topics)
    {
        string[] names = Split(include);
        if (names.FirstOrDefault(static n => !Names.Contains(n)) is { } unknown)
        {
            return (null, Problem.Bad(
                "bad-include", $"include must be a list of {string.Join(", ", Names)}, not '{CallerText.Short(unknown)}'."));
        }

        if (format == BlockFormat.Ssz && names.FirstOrDefault(static n => n != Heads) is { } member)
            return (null, Problem.Bad("bad-include", $"include={member} needs format=json or format=header."));

        bool hasLogs = names.Contains(Logs);
        if (FindFilterFault(hasLogs, address, topics) is { } fault) return (null, Problem.Bad("bad-filter", fault));

        // As in eth_getLogs, a trailing wildcard would require a topic at its position.
        int positions = Array.FindLastIndex(topics, static t => t is [_, ..]) + 1;
        StreamIncludes includes = new()
        {
            HasTransactions = names.Contains(Transactions),
            HasReceipts = names.Contains(Receipts),
            Logs = hasLogs ? LogFilter.Of(Decode(address), [.. topics[..positions].Select(Decode)]) : null,
            HasHeads = names.Contains(Heads),
        };
        return (includes, null);
    }

    private static string? FindFilterFault(bool hasLogs, string[]? address, string[]?[] topics)
    {
        (string Name, string Value, int Size)[] values =
        [
            .. Split(address).Select(static value => ("address", value, Address.Size)),
            .. topics.SelectMany(static (list, i) => Split(list).Select(value => ($"topic{i}", value, Hash32.Size))),
        ];
        if (values.Length > FilterValuesMax)
            return $"The filter has {values.Length} addresses and topics. The limit is {FilterValuesMax} in total.";
        foreach ((string name, string value, int size) in values)
        {
            if (!Hex.TryDecode(value, out byte[]? bytes) || bytes.Length != size)
                return $"{name} must be 0x and {2 * size} hex digits, or a list of these, not '{CallerText.Short(value)}'.";
        }

        return values is [var first, ..] && !hasLogs ? $"{first.Name} filters logs, so it needs include=logs." : null;
    }

    private static byte[][] Decode(string[]? list) =>
        [.. Split(list).Select(static value => Hex.TryDecode(value, out byte[]? bytes) ? bytes : [])];

    private static string[] Split(string[]? occurrences) =>
        occurrences is [_, ..] ? string.Join(',', occurrences).Split(',') : [];
}
