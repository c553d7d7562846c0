using System.Globalization;
using System.Text.Json;

namespace OpSync.Client;

/// <summary>One line of the gateway's response.</summary>
internal closed record WireRecord
{
    /// <exception cref="OpSyncException">The line is malformed.</exception>
    public static WireRecord Parse(ReadOnlySpan<byte> line)
    {
        try
        {
            JsonElement json = JsonElement.Parse(line);
            return json.GetProperty("type").GetString() switch
            {
                "block" => new Block(ReadBlock(json.GetProperty("block")) with
                {
                    Transactions = Find(json, "transactions"),
                    Receipts = Find(json, "receipts"),
                    Logs = Find(json, "logs")?.EnumerateArray().Select(ReadLog).ToArray(),
                }),
                "heads" => new Heads(new HeadsEvent(
                    ReadHead(json, "safe"), ReadHead(json, "finalized"), json.GetProperty("caughtUp").GetBoolean())),
                "reorg" => new Reorg(new ReorgEvent(json.GetProperty("number").GetUInt64(), ReadHash(json, "hash"))),
                "progress" => new Progress(
                    Find(json, "next")?.GetUInt64(), Find(json, "to")?.GetUInt64(), ReadTag(json, "head"),
                    Find(json, "waitsFor")?.ToString()),
                "end" => new End(json.GetProperty("number").GetUInt64(), Find(json, "hash")?.GetString()),
                "error" => new Failure(ReadProblem(json.GetProperty("problem"))),
                _ => new Unknown(),
            };
        }
        catch (Exception e) when (IsMalformed(e))
        {
            throw OpSyncException.InvalidResponse("a line is not a record of the stream", e);
        }
    }

    /// <summary>Returns the error that a problem document describes, or null if the body is something else.</summary>
    public static OpSyncException? ParseProblem(ReadOnlySpan<byte> body)
    {
        try
        {
            return ReadProblem(JsonElement.Parse(body));
        }
        catch (Exception e) when (IsMalformed(e))
        {
            return null;
        }
    }

    private static bool IsMalformed(Exception e) =>
        e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException or OverflowException;

    private static BlockEvent ReadBlock(JsonElement block)
    {
        if (Find(block, "executionPayload") is not { } payload)
        {
            return new BlockEvent(
                block.GetProperty("number").GetUInt64(), ReadHash(block, "hash"), ReadHash(block, "parentHash"), block);
        }

        return new BlockEvent(
            ReadQuantity(payload, "blockNumber"), ReadHash(payload, "blockHash"), ReadHash(payload, "parentHash"), block);
    }

    private static BlockLog ReadLog(JsonElement log) => new(
        HexText.NormalizeAddress(ReadText(log, "address")) ?? throw new FormatException("address is not an address."),
        log.GetProperty("topics").EnumerateArray().Select(ReadTopic).ToArray(),
        Convert.FromHexString(ReadDigits(log, "data")),
        ReadHash(log, "transactionHash"),
        checked((int)ReadQuantity(log, "transactionIndex")),
        checked((int)ReadQuantity(log, "logIndex")),
        log);

    private static string ReadTopic(JsonElement topic) =>
        HexText.NormalizeHash(topic.GetString() ?? "") ?? throw new FormatException("A topic does not have 32 bytes.");

    private static BlockReference? ReadHead(JsonElement heads, string name) =>
        Find(heads, name) is { } head ? new BlockReference(head.GetProperty("number").GetUInt64(), ReadHash(head, "hash")) : null;

    private static ChainHead? ReadTag(JsonElement json, string name) => Find(json, name)?.GetString() switch
    {
        null => null,
        "unsafe" => ChainHead.Unsafe,
        "safe" => ChainHead.Safe,
        "finalized" => ChainHead.Finalized,
        _ => throw new FormatException($"{name} is not a head."),
    };

    private static ulong ReadQuantity(JsonElement json, string name) =>
        ulong.Parse(ReadDigits(json, name), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    private static string ReadDigits(JsonElement json, string name) =>
        ReadText(json, name) is ['0', 'x', .. var digits] ? digits : throw new FormatException($"{name} is not hexadecimal.");

    private static OpSyncException ReadProblem(JsonElement problem) => new(
        ReadText(problem, "code"), ReadText(problem, "detail"), Find(problem, "retry")?.GetBoolean() ?? false,
        Find(problem, "status")?.GetInt32());

    private static string ReadHash(JsonElement json, string name) =>
        HexText.NormalizeHash(ReadText(json, name)) ?? throw new FormatException($"{name} is not a hash.");

    private static string ReadText(JsonElement json, string name) =>
        Find(json, name)?.GetString() ?? throw new FormatException($"{name} is missing.");

    private static JsonElement? Find(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement member) && member.ValueKind != JsonValueKind.Null ? member : null;

    public sealed record Block(BlockEvent Event) : WireRecord;

    public sealed record Reorg(ReorgEvent Event) : WireRecord;

    public sealed record Heads(HeadsEvent Event) : WireRecord;

    public sealed record Progress(ulong? Next, ulong? To, ChainHead? Head, string? WaitsFor) : WireRecord;

    public sealed record End(ulong Number, string? Hash) : WireRecord;

    /// <summary>An error record, an error status or a broken connection.</summary>
    public sealed record Failure(OpSyncException Error) : WireRecord;

    /// <summary>A type of record that a later gateway has added.</summary>
    public sealed record Unknown : WireRecord;
}
