namespace OpSync.Silo.Serving;

/// <summary>
/// Limits for bulk responses to OpSync peers. The rates of <see cref="ServeOptions"/> apply: a block costs the same whether it is
/// requested alone or in bulk.
/// </summary>
public sealed record BulkOptions
{
    /// <summary>
    /// Number of headers that cost as much as one block, 1 or more. On the wire, a header is 1/50 of a typical block. But for
    /// blocks stored by an older version it must be derived from the block, which is as much work as serving the block. With 32,
    /// such headers at the full rate use about one core.
    /// </summary>
    public int HeadersPerBlock { get; init; } = 32;

    /// <summary>
    /// Bytes of stored blocks read per token to derive headers, 1 or more; at least one block is read. The default is the size of
    /// 32 typical blocks. With larger blocks a token yields fewer headers, because the work is proportional to the bytes.
    /// </summary>
    public int HeaderBytesPerBlock { get; init; } = 1 << 20;

    /// <summary>
    /// Number of trie nodes that cost as much as one block, 32 to 4,096. With the default, they are about the size of a typical
    /// block.
    /// </summary>
    public int NodesPerBlock { get; init; } = 256;

    /// <summary>Maximum number of headers per response, 1 to 1,024.</summary>
    public int HeadersMax { get; init; } = 1_024;

    /// <summary>Maximum number of blocks per response, 1 to 1,024.</summary>
    public int BlocksMax { get; init; } = 1_024;

    /// <summary>Maximum bytes of blocks per response; at least one block is sent.</summary>
    public int BytesMax { get; init; } = 8 << 20;

    /// <summary>Maximum number of blocks per store read.</summary>
    public int PageBlocks { get; init; } = 16;

    /// <summary>
    /// Maximum bytes per store read; at least one block is read. The default is a stream's initial receive window.
    /// </summary>
    public int PageBytes { get; init; } = 256 << 10;

    /// <summary>The limit instead if the client expects more bytes, so that one statement reads several large blocks.</summary>
    public long LargePageBytes => 4L * PageBytes;

    /// <summary>
    /// Time limit for producing one response. The response then ends early, and the peer requests the rest. This is well below
    /// the peer's 10 s timeout.
    /// </summary>
    public TimeSpan GatherMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the stored height ranges are cached: this long, or 50 times the duration of the last lookup, whichever is longer.
    /// </summary>
    public TimeSpan StatusAge { get; init; } = TimeSpan.FromSeconds(10);
}
