namespace OpSync.Client;

/// <summary>Builds the part of the query string that selects a stream's content, and stays the same after a reconnect.</summary>
internal static class ContentQuery
{
    /// <exception cref="ArgumentException">A filter has an invalid value, or logs are not included.</exception>
    public static string Of(StreamOptions options, bool includesHeads)
    {
        List<string> includes = [];
        if (options.Include.HasFlag(BlockParts.Transactions)) includes.Add("transactions");
        if (options.Include.HasFlag(BlockParts.Receipts)) includes.Add("receipts");
        if (options.Include.HasFlag(BlockParts.Logs)) includes.Add("logs");
        if (includesHeads) includes.Add("heads");

        string filter = FormatList("address", options.Addresses.Select(ReadAddress))
            + FormatList("topic0", options.Topic0.Select(ReadTopic))
            + FormatList("topic1", options.Topic1.Select(ReadTopic))
            + FormatList("topic2", options.Topic2.Select(ReadTopic))
            + FormatList("topic3", options.Topic3.Select(ReadTopic));
        if (filter.Length > 0 && !options.Include.HasFlag(BlockParts.Logs))
            throw new ArgumentException("A filter by address or topic requires Include = BlockParts.Logs.", nameof(options));

        string format = options.HeadersOnly ? "header" : "json";
        return $"format={format}{FormatList("include", includes)}{filter}";
    }

    private static string FormatList(string name, IEnumerable<string> values) =>
        string.Join(',', values) is { Length: > 0 } list ? $"&{name}={list}" : "";

    private static string ReadAddress(string text) => HexText.NormalizeAddress(text)
        ?? throw new ArgumentException($"Invalid address '{text}'. Expected 0x and 40 hexadecimal digits.");

    private static string ReadTopic(string text) => HexText.NormalizeHash(text)
        ?? throw new ArgumentException($"Invalid topic '{text}'. Expected 0x and 64 hexadecimal digits.");
}
